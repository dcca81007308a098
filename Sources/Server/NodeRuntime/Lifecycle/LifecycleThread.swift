import Logging
import Synchronization
import TandemRaft
package import TandemReplica
import TandemThreads

extension BootstrapRequest: CodableWireValue {}
extension BootstrapReply: CodableWireValue {}

/// Runs the `NodeLifecycle`, which may block on the disk, and passes it requests from other threads.
final class LifecycleThread: Sendable {
    typealias Work = @Sendable (ServerLifecycleShell) throws -> Void

    /// Nil stops the thread.
    let queue = Inbox<Work?>()
    /// Limits the queue to one rejected RPC while the thread waits for the disk. Peers repeat their RPCs anyway.
    private let isRPCQueued = Atomic(false)
    private let thread = WorkerThread(name: "formation")

    func start(for node: NodeRuntime, logger: Logger) {
        thread.start { [queue] in
            let shell = ServerLifecycleShell(node, logger: logger)
            var received: [Work?] = [{ try $0.lifecycle.step() }]
            while true {
                for work in received + [{ try $0.runTimer() }] {
                    guard let work else { return }
                    do { try work(shell) } catch { shell.report(.failed("cluster bootstrap failed: \(error)")) }
                }
                received = []
                queue.receive(into: &received, until: shell.timer?.due)
            }
        }
    }

    func stop() {
        queue.send(nil)
        thread.join()
    }

    /// Handles `POST /form`.
    func reply(to body: [UInt8], respond: @escaping @Sendable (PeerHTTPResponse) -> Void) throws {
        let request = try WireJSON.decode(BootstrapRequest.self, from: body)
        queue.send { shell in
            do {
                switch try shell.lifecycle.reply(to: request) {
                case .success(let reply): respond(.answer(try WireJSON.encode(reply), sender: NodeID(request.from)))
                case .failure(let failure): respond(.unavailable(failure.message))
                }
            } catch {
                respond(.unavailable("can't persist the bootstrap record: \(error)"))
                throw error
            }
        }
    }

    /// Handles any other RPC while this node has no cluster.
    func reject(_ body: [UInt8], respond: @escaping @Sendable (PeerHTTPResponse) -> Void) throws {
        let (head, _) = try WireJSON.decodeHead(EnvelopeHeader.self, of: body)
        defer { respond(.unavailable("this node has no cluster yet")) }
        guard !isRPCQueued.exchange(true, ordering: .relaxed) else { return }
        queue.send { [self] shell in
            isRPCQueued.store(false, ordering: .relaxed)
            shell.lifecycle.recordRPC(of: head.cluster, from: head.from.id, to: head.to)
        }
    }
}
