import TandemConsumers
import TandemSharedAPI

extension ConsumerHandler {
    func showRecipients(_ call: RoutedRequest) throws(Problem) {
        let name = try call.consumerName()
        try queues.serve(call) { step in
            let snapshot = try await step.snapshot()
            return try call.caller.recipients(of: name, filter: snapshot[name]?.settings.filter)
        }
    }
}
