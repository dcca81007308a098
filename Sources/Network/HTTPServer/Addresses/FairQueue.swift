import DequeModule

/// A round-robin queue over client addresses, so that one client's backlog does not delay the others.
struct FairQueue<Element> {
    private var rotation = Deque<IPAddress>()
    private var queues: [IPAddress: Deque<Element>] = [:]

    var isEmpty: Bool { rotation.isEmpty }

    /// - Parameter isUrgent: whether to queue the element ahead of the same client's other elements.
    mutating func add(_ element: Element, from address: IPAddress, isUrgent: Bool = false) {
        let client = address.client
        if queues[client] == nil { rotation.append(client) }
        if isUrgent {
            queues[client, default: []].prepend(element)
        } else {
            queues[client, default: []].append(element)
        }
    }

    mutating func next() -> Element? {
        guard let client = rotation.popFirst() else { return nil }
        let element = queues[client]?.popFirst()
        if queues[client]?.isEmpty == false { rotation.append(client) } else { queues[client] = nil }
        return element
    }
}
