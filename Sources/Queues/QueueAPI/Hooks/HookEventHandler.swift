import TandemBroker
import TandemConsumers
import TandemHTTPServer
import TandemNodeRuntime
import TandemReplica
import TandemSharedAPI

/// `POST /hooks/NAME`.
///
/// The primary decides, with the current hook. Every node first verifies the request with its own, possibly stale copy,
/// and limits only the rate of those that fail. A flood of forgeries therefore never gets a real webhook rejected.
/// Each node that verifies a request charges it to the hook's owner, so a backup does not forward a flood either.
struct HookEventHandler: QueueRouteHandler {
    let queues: QueueContext
    let unverifiedRate = UnverifiedRate()

    func receive(_ received: RoutedRequest) throws(Problem) {
        let name = try received.name(of: Hook.kind)
        let known = replica.recentConsumers.state.hooks[name]
        let verified = known.map { event(in: received.exchange.request, for: $0) }
        let localEvent = try? verified?.get()
        var call = received
        do throws(Problem) {
            if localEvent == nil { call.exchange = try unverifiedRate.charge(call.exchange) }
        } catch {
            if let known, case .failure(let cause)? = verified { recordHook(.rejected(cause.detail), of: known) }
            throw error
        }
        if let localEvent { try charge(localEvent) }
        let isRepeatable = localEvent?.key != nil
        // Providers don't follow redirects. Only the primary is sure to know which headers a hook uses.
        try queues.begin(call, isRepeatable: isRepeatable, alwaysForwards: true, extraHeaders: KeptHeaders.copy) {
            step in
            step.onPrimary {
                step.read { snapshot in
                    guard let hook = snapshot.state.hooks[name] else { throw Hook.missing }
                    if hook.isCertificateCheck(step.request) { return step.respond { .text("") } }
                    switch (hook == known ? verified : nil) ?? event(in: step.request, for: hook) {
                    case .success(let event):
                        if localEvent == nil { try charge(event) }
                        store(event, step)
                    case .failure(let problem):
                        recordHook(.rejected(problem.detail), of: hook)
                        throw problem
                    }
                }
            }
        }
    }

    /// Counts a webhook that the HTTP server or the router has refused.
    func countRefusal(at pathValues: [String: String], _ problem: Problem) {
        guard let name = pathValues["name"], let hook = replica.recentConsumers.state.hooks[ExactText(name)] else {
            return
        }
        let tooLarge = Problem.webhookTooLarge(limit: configuration.contentBytesMax)
        // Other details may quote the request, which anyone can send.
        recordHook(.rejected(problem.type == .bodyTooLarge ? tooLarge.detail : "\(problem.type.title)."), of: hook)
    }

    private func event(in request: Request, for hook: Hook) -> Result<HookEvent, Problem> {
        Result { () throws(Problem) in
            let event = try HookEvent(
                verifying: request,
                for: hook,
                now: replica.time,
                limits: configuration.messageLimits
            )
            guard hook.isRevoked(by: replica.revocations.list) else { return event }
            throw Problem(
                .tokenRevoked,
                "The token that set this hook has been revoked. Set it again with a valid one."
            )
        }
    }

    private func charge(_ event: HookEvent) throws(Problem) {
        guard let owner = event.hook.owner else { return }
        do throws(Problem) {
            try authorizer?.charge(webhookBytes: event.payload.count, hasKey: event.key != nil, to: owner.claims)
        } catch {
            recordHook(.rejected(error.detail), of: event.hook)
            throw error
        }
    }

    private func store(_ event: HookEvent, _ step: ConsumerAttempt) {
        if let challenge = event.challenge {
            recordHook(.accepted, of: event.hook)
            return step.respond { .text(challenge) }
        }
        let payloads = Command.adding(event.key, to: [event.payload])
        node.log.store(MessageProposal(payloads, key: event.key, copies: step.copies), for: step.pending) { stored in
            let isDuplicate = stored.firstStamp == nil
            recordHook(isDuplicate ? .duplicate : .accepted, of: event.hook)
            step.respond {
                event.receipt(id: stored.ids.lowerBound, isDuplicate: isDuplicate).stored(copies: stored.copies)
            }
        } onRefusal: { reason in
            switch reason {
            case .diskFull, .recipientFull: recordHook(.rejected(Problem(reason).detail), of: event.hook)
            default: break
            }
            return nil
        }
    }

    private func recordHook(_ result: HookActivity.Result, of hook: Hook) {
        queues.activity.hooks.record(result, of: hook, at: replica.time)
    }
}
