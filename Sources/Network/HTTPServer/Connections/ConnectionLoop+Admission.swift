import HTTPTypes

extension ConnectionLoop {
    /// Calls `admit` once per request. If this returns false, the connection is set up to discard the body.
    func admitsBody(of head: RequestHead, _ inspected: InspectedHead, on connection: Connection) -> Bool {
        guard let admit = environment.configuration.admit, connection.admission == nil else { return true }
        let admission = admit(
            Request(head: head, body: [], transport: connection.transport, address: connection.address)
        )
        connection.admission = admission
        if admission.keepsBody { return true }
        connection.intake = RequestIntake(announcedBytes: nil, bodyBytesMax: environment.bodyBytesMax, keepsBody: false)
        // Read a small body first, to keep the connection reusable. Otherwise, refuse immediately.
        let isSmall = !inspected.isChunked && (inspected.announcedBytes ?? 0) <= MemoryBudget.exemptBytesMax
        if case .refuse(let response) = admission, !isSmall || head.headers.value(.expect) != nil {
            sendFinalResponse(response, to: connection)
        }
        return false
    }
}
