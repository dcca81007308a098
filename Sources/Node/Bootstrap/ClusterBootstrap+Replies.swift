import Dispatch
import Raft
import Storage
import Synchronization

// The answering side of a formation.
extension ClusterBootstrap {
    /// Answers `POST /form` on another thread, because it may have to wait for the disk.
    func answer(_ body: [UInt8], respond: @escaping @Sendable (PeerHTTPResponse) -> Void) {
        answers.async { [self] in respond(answer(body)) }
    }

    func answer(_ body: [UInt8]) -> PeerHTTPResponse {
        do {
            let request = try WireJSON.decode(BootstrapRequest.self, from: body)
            guard request.founded != nil || knowsWay(to: NodeID(request.from)) else {
                return .unavailable("this node is starting and has not contacted the other members yet")
            }
            if let founded = request.founded, identity == nil {
                guard let (cluster, membership) = founded.membership else {
                    return .malformed("the bootstrap record has no cluster id or has a duplicate member")
                }
                let bootstrapRecord = BootstrapRecord(cluster: cluster, membership: membership)
                if isToAccept(bootstrapRecord, list: request.list) { try accept(bootstrapRecord) }
            }
            let reply = BootstrapReply(
                id: configuration.id.rawValue,
                incarnation: own.incarnation.rawValue.hexadecimal,
                cluster: identity?.cluster.description,
                sameList: hasSameList(as: request.list),
                senderUnreachable: silent.withLock { $0[NodeID(request.from)] },
                start: directory.recovered.boots.latest.id.hexadecimal,
                reads: configuration.settings.reads.rawValue
            )
            return .answer(try WireJSON.encode(reply), sender: NodeID(request.from))
        } catch let error as DecodingError {
            return .malformed("invalid bootstrap request: \(error)")
        } catch let error as StorageError where error.isFinal {
            fail(error)
            return .unavailable("can't persist the bootstrap record: \(error)")
        } catch {
            return .unavailable("can't persist the bootstrap record: \(error)")
        }
    }

    /// Whether this node knows if the sender can be reached at its listed URL. The founder must not form a cluster
    /// before everybody does.
    private func knowsWay(to sender: NodeID) -> Bool {
        sender != founder || isInitialMember || identity != nil || asked.withLock { $0.contains(sender) }
    }

    /// Whether this node may accept a founding: it is a member in this incarnation, and the others are those it lists.
    private func isToAccept(_ bootstrapRecord: BootstrapRecord, list: [BootstrapRequest.Listed]) -> Bool {
        let founded = bootstrapRecord.membership.members.map { ListedMember(id: $0.id, kind: $0.kind, url: $0.url) }
        return !isInitialMember && bootstrapRecord.membership.recognises(own) && hasSameList(as: list)
            && founded == configuration.members.sorted { $0.id < $1.id }
    }

    private func hasSameList(as list: [BootstrapRequest.Listed]) -> Bool {
        configuration.members.map(BootstrapRequest.Listed.init) == list
    }
}
