import HTTPTypes
import TandemHTTPServer

extension MessageHandler {
    /// Adds `?pretty` to a handler. It indents a copy of the finished body, because long polls share the original.
    package func indenting(_ handler: @escaping Route.Handler) -> Route.Handler {
        let memory = configuration.server.memory
        return { call throws(Problem) in
            guard try call.query.flag("pretty") else { return try handler(call) }
            let share = call.caller.memoryShare
            var indented = call
            indented.exchange = TransformingResponder(exchange: call.exchange) { $0.indent(in: memory, share: share) }
            try handler(indented)
        }
    }
}

extension Response {
    /// Leaves the body compact if the memory budget has no space for the copy.
    fileprivate mutating func indent(in memory: MemoryBudget, share: MemoryShare?) {
        guard header(.contentType) == MediaType.json, !body.isEmpty else { return }
        let indented = JSONIndenter.indent(body)
        if indented.count > MemoryBudget.exemptBytesMax {
            guard let granted = memory.reserve(indented.count, for: .responses, share: share) else { return }
            reservation = granted
        }
        body = indented
    }
}
