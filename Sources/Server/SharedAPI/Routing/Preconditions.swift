import HTTPTypes
import TandemHTTPServer

extension RoutedRequest {
    /// Evaluates the preconditions of a write (RFC 9110, section 13).
    ///
    /// Writable resources have no entity tag, so only `*` can match. They have no modification date either, so the RFC
    /// requires `If-Unmodified-Since` to be ignored.
    func checkWritePreconditions() throws(Problem) {
        let request = exchange.request
        if let tags = request.header(.ifMatch), tags != "*" || !hasRepresentation {
            throw Problem(.preconditionFailed, "If-Match failed: this resource has no entity tag. \(remedy)")
        }
        // A PUT may create the resource, so its handler evaluates `*` with `checkPreconditions`.
        if request.header(.ifNoneMatch) == "*", hasRepresentation, request.method != .put || pathValues.isEmpty {
            throw Problem(.preconditionFailed, "If-None-Match: * failed: this resource exists. \(remedy)")
        }
    }

    /// Evaluates `If-Match: *` and `If-None-Match: *` for a named resource. Call it atomically with the change.
    package func checkPreconditions(of kind: String, exists: Bool) throws(Problem) {
        guard exchange.request.header(exists ? .ifNoneMatch : .ifMatch) == "*" else { return }
        throw Problem(.preconditionFailed, "The \(kind) \(exists ? "exists" : "does not exist").")
    }

    private var remedy: String {
        guard accepts(parameter: SendCondition.parameter) else { return "Remove the header." }
        return "Replace the header with a parameter: ifLast=ID stores the message only if the recipient's last message "
            + "has that ID, and ifLast=0 only if the recipient has none."
    }

    /// False for actions such as `/leader`.
    private var hasRepresentation: Bool { siblings.contains { $0.method == .get || $0.method == .delete } }
}
