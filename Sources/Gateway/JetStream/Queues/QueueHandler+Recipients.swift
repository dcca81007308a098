import TandemBroker
import TandemConsumers
import TandemSharedAPI

extension QueueHandler {
    @Sendable func showRecipients(_ call: RoutedRequest) throws(Problem) {
        let name = try call.consumerName()
        try serve(call) { [self] () throws(Problem) in
            let queue = try await broker.directory.current(name)
            return try call.caller.recipients(of: name, filter: queue?.settings.filter)
        }
    }
}
