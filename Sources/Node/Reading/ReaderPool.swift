import DequeModule
import Dispatch
import Synchronization

/// A few threads that read from disk, with a limited number of reads waiting for them.
///
/// Clients that follow messages from long ago read page after page. They leave a thread to everybody else, who may want
/// a single message.
final class ReaderPool: Sendable {
    private typealias Work = @Sendable () -> Void

    private struct State {
        var waiting = Deque<Work>()
        var waitingFollowers = Deque<Work>()
        /// The threads without work.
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
        // Each has a thread of its own: a concurrent queue would share the few that are for short work.
        state = Mutex(State(idle: (1...threads).map { DispatchQueue(label: "tandem.reader-\($0)") }))
    }

    /// Runs `work` on one of the threads.
    ///
    /// - Returns: false, without running it, if too many of its kind wait already.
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

    /// The work to do now; nil if this thread is not needed any more.
    private func next(on thread: DispatchQueue?) -> (work: Work, isFollower: Bool)? {
        state.withLock { state in
            let followersMax = max(1, threads - 1)
            // One thread is for followers if there are some. A single thread takes turns.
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
