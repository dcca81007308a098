package import TandemBroker
package import TandemStorage

extension LogContents {
    /// Compares messages with those that are stored under their keys. Reads each block at most once.
    package func compare(_ repeats: [RepeatedMessage], in log: SegmentedLog) throws -> RepeatedMessage.Verdict {
        var reader = PayloadReader(self, in: log)
        var stamps: [Int: HybridTimestamp] = [:]
        var differences: [Int: RepeatedMessage.Verdict] = [:]
        for repeated in repeats.sorted(by: { $0.ids.lowerBound < $1.ids.lowerBound }) {
            let id = repeated.ids.lowerBound
            if repeated.ids.count > 1 {
                differences[repeated.position] = repeated.differs(from: "a whole batch, starting with message \(id)")
            } else if let payload = try reader.payload(of: id) {
                stamps[repeated.position] = Command.stamp(of: payload)
                differences[repeated.position] = try repeated.difference(from: payload)
            } else if let stub = try reader.stub(at: id) {
                stamps[repeated.position] = stub.stamp
                if !stub.matches([repeated.payload]) {
                    differences[repeated.position] = repeated.differs(from: "another message, with id \(id)")
                }
            } else {
                return .removed
            }
        }
        return differences.min { $0.key < $1.key }?.value ?? .same(stamps)
    }
}

extension RepeatedMessage {
    fileprivate func differs(from original: String, message: Message? = nil) -> Verdict {
        .different(position: position, original: original, message: message)
    }

    /// Nil if the original is the same message.
    fileprivate func difference(from original: [UInt8]) throws -> Verdict? {
        let id = ids.lowerBound
        guard Carry.Item(id: id, payload: original).isMessage,
            case .message(let draft, let hlc) = try Command(payload: original)
        else { return differs(from: "another kind of request, such as one with deliver") }
        let message = Message(draft, id: id, hlc: hlc)
        let difference = message.difference(from: Command.draft(ofOwn: payload))
        return difference.map { differs(from: "message \(id), which has \($0)", message: message) }
    }
}
