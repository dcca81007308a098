import HTTPTransport
import HTTPTypes

/// Decides what follows each attempt at a call: whether it is over, or where and when it is tried next. Pure.
///
/// A write that may have been stored is repeated only under its key. The next node is asked at once; after a round
/// without success, there is a pause.
struct CallPlan {
    enum Step {
        case deliver(HTTPClientResponse)
        case fail(TandemError)
        /// Try there after a pause. `because` is the error if there is no time for that.
        case attempt(url: String, after: Duration, because: TandemError)
    }

    /// Pauses double from the first to the last.
    static let firstPause: Duration = .milliseconds(50)
    static let lastPause: Duration = .seconds(1)

    private(set) var call: Call
    /// Whether an earlier attempt may have been stored, so that no later answer proves the opposite.
    private var isInDoubt = false
    private let nodes: [String]
    private var place = 0
    private var pause = Self.firstPause
    /// The longest pause that a node of this round asked for.
    private var askedPause: Duration = .zero
    /// Whether the last answer named another node. A second such answer in a row means that the nodes disagree.
    private var isRedirected = false
    /// The nodes of this round that refused the connection.
    private var silent: [String] = []
    /// An answer of this round. It explains more than a missing one.
    private var answer: TandemError?
    /// A certificate error in this round. It ends the call unless another node responds.
    private var tlsFailure: TandemError?

    init(_ call: Call, nodes: [String]) {
        precondition(!nodes.isEmpty, "a call needs a node")
        self.call = call
        self.nodes = nodes
    }

    var firstURL: String { nodes[0] + call.target }

    mutating func step(after result: Result<HTTPClientResponse, HTTPClientError>, from url: String) -> Step {
        switch result {
        case .success(let response): step(after: response, from: url)
        case .failure(let error): step(after: error, from: url)
        }
    }

    /// The response to a resent write says nothing about its first copy.
    mutating func record(_ response: HTTPClientResponse) {
        if response.wasResent, call.isWrite { isInDoubt = true }
    }

    private mutating func step(after response: HTTPClientResponse, from url: String) -> Step {
        if response.status.kind == .successful { return .deliver(response) }
        record(response)
        let error = TandemError(response, to: call, from: url)
        if error.code == .outcomeUnknown, call.isRepeatable { return doubt(because: error) }
        if call.isKeyOptional, call.idempotencyKey != nil, !isInDoubt, error.problem?.name == "not-supported-yet" {
            call.idempotencyKey = nil
            return .attempt(url: url, after: .zero, because: error)
        }
        if let target = redirection(in: response, problem: error.problem, from: url), !isRedirected {
            isRedirected = true
            return .attempt(url: target, after: .zero, because: error)
        }
        // A full disk is not freed within the time of a call.
        guard error.code == .unavailable, response.status.code != 507 else { return .fail(certain(error)) }
        askedPause = max(askedPause, Self.retryAfter(response))
        answer = error
        return next(because: error)
    }

    private mutating func step(after failure: HTTPClientError, from url: String) -> Step {
        let error = TandemError(failure, of: call)
        let isOver = failure.code == .cancelled || failure.code == .closed
        if error.code == .outcomeUnknown, call.isRepeatable, !isOver { return doubt(because: error) }
        if error.isTLSFailure, error.code == .rejected {
            tlsFailure = error
            return next(because: answer ?? error)
        }
        guard error.code == .unavailable else { return .fail(certain(error)) }
        guard failure.code == .refused else { return next(because: answer ?? error) }
        silent.append(Nodes.base(of: url))
        return next(
            because: answer ?? TandemError(.unavailable, "connection refused by \(silent.joined(separator: " or "))")
        )
    }

    private mutating func doubt(because error: TandemError) -> Step {
        isInDoubt = true
        answer = error
        return next(because: error)
    }

    /// The same error, unless it claims that nothing was stored although something may have been.
    func certain(_ error: TandemError) -> TandemError {
        guard isInDoubt, error.code != .outcomeUnknown, error.problem?.name != "key-reused" else { return error }
        return TandemError(.outcomeUnknown, error.message, problem: error.problem)
    }

    private mutating func next(because reason: TandemError) -> Step {
        let error = certain(reason)
        isRedirected = false
        place += 1
        guard place == nodes.count else {
            return .attempt(url: nodes[place] + call.target, after: .zero, because: error)
        }
        if let tlsFailure, answer == nil { return .fail(certain(tlsFailure)) }
        let wait = max(pause, askedPause)
        place = 0
        pause = min(pause * 2, Self.lastPause)
        askedPause = .zero
        silent = []
        (answer, tlsFailure) = (nil, nil)
        return .attempt(url: firstURL, after: wait, because: error)
    }

    /// The node to which an answer redirects; nil if it does not.
    private func redirection(in response: HTTPClientResponse, problem: ProblemDetails?, from url: String) -> String? {
        var target: String?
        if response.status.isRedirection {
            target = response.headers[.location].map { $0.hasPrefix("/") ? Nodes.base(of: url) + $0 : $0 }
        } else if response.status == .misdirectedRequest {
            target = problem?.primary.map { Nodes.base(of: $0.url) + call.target }
        }
        guard let target, target.hasPrefix("http://") || target.hasPrefix("https://") else { return nil }
        // A token for an encrypted connection must not be sent over another one.
        return Nodes.isHTTPS(url) && !Nodes.isHTTPS(target) ? nil : target
    }

    private static func retryAfter(_ response: HTTPClientResponse) -> Duration {
        response.headers[.retryAfter].flatMap { UInt32($0) }.map { .seconds(Int64($0)) } ?? .zero
    }
}

extension HTTPResponse.Status {
    /// Whether the answer names another place for the same request with the same method (RFC 9110 §15.4).
    fileprivate var isRedirection: Bool { self == .temporaryRedirect || self == .permanentRedirect }
}
