/// The arguments of one run of `tandem doctor`.
struct DoctorCall: Sendable {
    var urls: [String]
    /// The options that name credential files. A token is never repeated.
    var credentials: [String] = []
    var lost: [String] = []
    var stopped: [StoppedNode] = []

    var arguments: [String] {
        var words = ["tandem", "doctor"]
        words += urls.withoutRepeats.filter(\.isKnownAddress).flatMap { ["--url", $0] }
        words += credentials
        words += lost.withoutRepeats.flatMap { ["--lost", $0] }
        words += stopped.flatMap { ["--stopped", $0.text] }
        return words
    }

    /// The call without what it says about these nodes.
    func forgetting(_ names: [String]) -> DoctorCall {
        var call = self
        call.lost.removeAll { names.contains($0) }
        call.stopped.removeAll { names.contains($0.name) }
        return call
    }

    /// The call that also asks these nodes.
    func asking(_ more: [String?]) -> DoctorCall {
        var call = self
        call.urls += more.compactMap { $0 }
        return call
    }
}

extension String {
    /// Whether a node can listen at this URL. A salvage stores port 0 if the directory has lost its node's address.
    var isKnownAddress: Bool { !hasSuffix(":0") }
}
