package import TandemRaft

/// A value for each peer. A cluster has so few members that comparing their names is much cheaper than hashing one.
package struct PeerMap<Value>: Sequence {
    private var peers: [NodeID] = []
    private var values: [Value] = []

    package subscript(peer: NodeID) -> Value? {
        get { position(of: peer).map { values[$0] } }
        set {
            switch (position(of: peer), newValue) {
            case (let place?, let value?): values[place] = value
            case (let place?, nil):
                peers.remove(at: place)
                values.remove(at: place)
            case (nil, let value?):
                peers.append(peer)
                values.append(value)
            case (nil, nil): break
            }
        }
    }

    private func position(of peer: NodeID) -> Int? { peers.firstIndex { $0.rawValue == peer.rawValue } }

    package func makeIterator() -> Zip2Sequence<[NodeID], [Value]>.Iterator { zip(peers, values).makeIterator() }
}
