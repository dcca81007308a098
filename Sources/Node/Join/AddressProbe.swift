import Dispatch
import HTTPClient
import HTTPTypes
import Raft
import Replica
import Storage

/// Checks which process responds at this node's listed address, after this node started with a different one.
struct AddressProbe: Sendable {
    let own: MemberIdentity
    let start: KnownBoot
    let client: HTTPClient

    /// Waits for the answer, for a second at most.
    func ask(at url: String) -> AddressProbeResult {
        let question = BootstrapRequest(from: own.id.rawValue, list: [])
        guard case .success(let reply) = client.ask(url, PeerPath.form, question, for: BootstrapReply.self),
            reply.id == own.id.rawValue, reply.incarnation == own.incarnation.rawValue.hexadecimal
        else { return .nobody }
        return reply.start == start.id.hexadecimal ? .thisNode : .anotherProcess
    }
}

extension NodeRuntime {
    /// Why this node must not take part; nil if it may. If the cluster lists another address, either the node has
    /// moved, or it runs on a copy while the original is still there. At its own listed address, the node need not wait
    /// for the answer, because that is usually itself.
    func findOriginal() throws -> String? {
        let known = try directory.everyKnownMember().last { $0.identity == bootstrap.own }
        guard let listed = known?.url else { return nil }
        let address = AddressProbe(own: bootstrap.own, start: directory.recovered.boots.latest, client: client)
        guard listed != configuration.url else {
            DispatchQueue.global().async { [inbox] in
                guard case .anotherProcess = address.ask(at: listed) else { return }
                inbox.send(.replica(.ownAddress(.anotherProcess, at: listed)))
            }
            return nil
        }
        guard case .anotherProcess = address.ask(at: listed) else { return nil }
        return AddressProbeResult.runsElsewhere(configuration.id.rawValue, at: listed)
    }
}
