import DequeModule
import Dispatch
import Synchronization

/// A small thread pool for disk reads, with a bounded queue.
///
/// Subscribers that are catching up ("followers") read many pages in a row. One thread is reserved for other clients,
/// which may need only a single message.
final class ReaderPool: Sendable {
    private typealias Work = @Sendable () -> Void

    private struct State {
        var waiting = Deque<Work>()
        var waitingFollowers = Deque<Work>()
        var idle: [DispatchQueue]
        var runningFollowers = 0
        var wasFollower = false
    }

    private let state: Mutex<State>
    private let threads: Int
    private let waitingMax: Int

    init(threads: Int, waitingMax: Int) {
        precondition(threads > 0, "the reader pool needs at least one thread")
        (self.threads, self.waitingMax) = (threads, waitingMax)
        // Use serial queues, which each get a thread. A concurrent queue would use up Dispatch's shared pool.
        state = Mutex(State(idle: (1...threads).map { DispatchQueue(label: "tandem.reader-\($0)") }))
    }

    /// The number of busy threads and of queued reads that are not for followers.
    var load: Int { state.withLock { threads - $0.idle.count + $0.waiting.count } }

    /// Runs `work` on one of the threads.
    ///
    /// - Returns: false if the queue for this kind of read is full, in which case `work` does not run.
    func run(forFollower: Bool = false, _ work: @escaping @Sendable () -> Void) -> Bool {
        let (isTaken, thread) = state.withLock { state -> (Bool, DispatchQueue?) in
            guard (forFollower ? state.waitingFollowers : state.waiting).count < waitingMax else { return (false, nil) }
            if forFollower { state.waitingFollowers.append(work) } else { state.waiting.append(work) }
            return (true, state.idle.popLast())
        }
        thread?.async { [self] in serve(on: thread) }
        return isTaken
    }

    private func serve(on thread: DispatchQueue?) {
        while let (work, isFollower) = next(on: thread) {
            work()
            if isFollower { state.withLock { $0.runningFollowers -= 1 } }
        }
    }

    /// Returns the next work item, or nil if this thread should go idle.
    private func next(on thread: DispatchQueue?) -> (work: Work, isFollower: Bool)? {
        state.withLock { state in
            let followersMax = max(1, threads - 1)
            // Give waiting followers at least one thread. If the pool has only one, it alternates between the queues.
            let prefersFollower = state.runningFollowers == 0 && (threads > 1 || !state.wasFollower)
            let mayFollow = state.runningFollowers < followersMax && (prefersFollower || state.waiting.isEmpty)
            if mayFollow, let work = state.waitingFollowers.popFirst() {
                state.runningFollowers += 1
                state.wasFollower = true
                return (work, true)
            }
            state.wasFollower = false
            if let work = state.waiting.popFirst() { return (work, false) }
            if let thread { state.idle.append(thread) }
            return nil
        }
    }
}
