import TandemAPI

// The steps for nodes that return no status.
extension RecoveryPlanner {
    /// - Parameter instruction: a sentence that says how to start the nodes.
    func start(_ names: [String], _ instruction: String, as action: RecoveryStep.Action = .start) -> RecoveryStep {
        var declared = call.forgetting(names)
        declared.lost += names
        let (subject, object) = names.count == 1 ? ("it is", "it") : ("they are", "them")
        let lines: [RecoveryStep.Line] = [
            .text("Next: \(instruction) That loses nothing."),
            .text("If a node exits, add the --stopped option that it prints."),
        ]
        var result = step(action, names, lines, next: call.forgetting(names))
        result.lines += [
            .text("Only if \(subject) gone for good, and no client reaches \(object), add --lost:"),
            .declaration(declared.arguments),
        ]
        return result
    }

    var startOfSilentMembers: RecoveryStep? {
        if let step = connectionFromThisMachine { return step }
        // A hung process holds the lock of its directory, so another one can't start there.
        let hung = evidence.silent.filter { evidence.failure(of: $0)?.kind == .hung }
        let down = evidence.silent.filter { !hung.contains($0) }
        guard down.isEmpty else {
            let volumes = down.count == 1 ? "its data directory" : "their data directories"
            return start(down, "start \(down.inWords) as before, with \(volumes).")
        }
        guard !hung.isEmpty else { return nil }
        let instruction =
            "restart \(hung.inWords), which no member reaches either. Kill a process that doesn't stop, and start it "
            + "as before."
        return start(hung, instruction, as: .restart)
    }

    /// The step for silent members that need no start, as behind a firewall or with only one port forwarded.
    var connectionFromThisMachine: RecoveryStep? {
        let names = evidence.silent.filter { evidence.isReachedOnlyByMembers($0) }
        guard !names.isEmpty else { return nil }
        let lines: [RecoveryStep.Line] = [
            .text("Another member reaches \(names.inWords), but this machine doesn't."),
            .text("Next: run this command on a machine that reaches every member, or add a --url for each."),
        ]
        return step(.connect, names, lines)
    }

    /// Without a member list, each URL stands for a member.
    var searchForMembers: RecoveryStep? {
        guard evidence.members.isEmpty else { return nil }
        let named = Set(evidence.lost + (evidence.stopped + evidence.answers.filter(\.runsWithData)).map(\.name))
        guard named.count < max(1, call.urls.withoutRepeats.count) else { return nil }
        var lines: [RecoveryStep.Line] = [
            .text("Next: pass one --url for each node and no other, and start those that are down as before."),
            .text("That loses nothing."),
        ]
        let hung = evidence.failures.filter { $0.kind == .hung }.map(\.url)
        if !hung.isEmpty {
            lines.append(.text("If the cluster has no other node, restart what listens at \(hung.inWords)."))
        }
        lines.append(.text("If a node exits, follow its message. If all are gone for good, name each in --lost."))
        return step(.start, [], lines)
    }

    /// The step for nodes that deny access. They run, so no other step may take them for lost.
    var accessCorrection: RecoveryStep? {
        let denials = evidence.failures.filter { $0.kind == .denied }
        guard !denials.isEmpty else { return nil }
        let names = evidence.denying
        // A node that also accepts insecure requests proves nothing about the credentials.
        let accepting = evidence.answers.filter { $0.status?.security?.mode != "mixed" }.map(\.name).sorted()
        var lines: [RecoveryStep.Line]
        if accepting.count < max(1, names.count) {
            lines = [
                .text("Next: correct the credentials."),
                .text("A secured cluster needs --secret, or --ca and a token with the scope status."),
            ]
        } else if names.isEmpty {
            lines = [.text("Next: correct or omit \(denials.map(\.url).inWords), which is not a member's address.")]
        } else {
            lines = [
                .text(
                    "Next: correct \(names.inWords), because \(accepting.with("accepts", "accept")) the credentials."
                ),
                .text("Give every node the same secret, check its clock, and restart a node that you have changed."),
            ]
        }
        let alive = names.filter(call.lost.contains)
        if !alive.isEmpty {
            lines.append(.text("Don't name \(alive.inWords) as lost, because \(Self.stillRun(alive))."))
        }
        return step(.correct, names, lines, next: call.forgetting(alive))
    }

    static func stillRun(_ names: [String]) -> String { names.count == 1 ? "it still runs" : "they still run" }
}
