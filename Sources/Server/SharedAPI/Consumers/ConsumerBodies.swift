import HTTPTypes
import TandemCoding
package import TandemConsumers
import TandemHTTPServer

package struct AckRequest: Sendable {
    /// Empty if the ack has `through`.
    package let leases: [Lease]
    package let through: UInt64?
    package let from: UInt64?
    package let next: (count: Int, duration: Duration?)?
    /// The source text of the array; nil if it is absent or empty.
    package let send: ArraySlice<UInt8>?
}

package enum CancelRequest {
    case ids([UInt64], reason: String?)
    /// The fields select the jobs by their state.
    case search(JSONFields)
}

package enum LeaseChange: Sendable {
    case nack, release, extend
}

/// Parses the requests for consumers, on nodes and gateways.
extension MessageHandler {
    private static let leasesExample = #"{"leases":["7-19ab1f3c2580000"]}"#

    /// The body of `PUT` or `PATCH /consumers/{name}`.
    package func settingsFields(of call: RoutedRequest) throws(Problem) -> JSONFields {
        let isPatch = call.exchange.request.method == .patch
        let example = isPatch ? SettingsPatch.patchExample : SettingsPatch.example
        let body = try fields(
            of: call,
            SettingsPatch.fieldNames,
            ignoring: SettingsPatch.readOnlyNames,
            example: example
        )
        if isPatch { try body.refusePosition() }
        return body
    }

    package func leaseRequest(in call: RoutedRequest) throws(Problem) -> (count: Int, duration: Duration?) {
        let fields = try fields(of: call, JSONFields.leaseRequestNames, example: nil)
        guard call.exchange.request.header(.idempotencyKey) == nil else {
            throw Problem(.invalidKey, "A lease can't be replayed. Remove Idempotency-Key.")
        }
        return try fields.leaseRequest()
    }

    package func ackRequest(in call: RoutedRequest) throws(Problem) -> AckRequest {
        let fields = try fields(of: call, ["leases", "through", "from", "send", "next"], example: Self.leasesExample)
        let (through, from) = (try fields.id("through"), try fields.id("from"))
        guard (through == nil) != (fields["leases"] == nil) else {
            throw Problem(.invalidBody, "Give either leases (for a work queue) or through (for a mailbox).")
        }
        if from != nil, through == nil { throw .invalidField("from", "requires through") }
        let next = try fields.object("next", names: JSONFields.leaseRequestNames)?.leaseRequest()
        if next != nil, through != nil { throw .invalidField("next", "requires leases") }
        let leases = through == nil ? try fields.leases() : []
        let source = try fields.value("send", "an array of messages") {
            if case .array(let text) = $0 { text } else { nil }
        }
        let isEmpty = source?.dropFirst().dropLast().allSatisfy(\.isJSONWhitespace) ?? true
        return AckRequest(leases: leases, through: through, from: from, next: next, send: isEmpty ? nil : source)
    }

    package func cancelRequest(in call: RoutedRequest) throws(Problem) -> CancelRequest {
        let fields = try fields(of: call, ["ids", "state", "group", "reason"], example: #"{"ids":[7]}"#)
        let ids = try fields.list("ids", count: 1...ConsumerLimits.batchMax, of: "message ids") { $0.messageID }
        guard let ids else { return .search(fields) }
        guard fields["state"] == nil, fields["group"] == nil else {
            throw .invalidField("ids", "can't be combined with state or group; select jobs in one way")
        }
        return .ids(ids, reason: try fields.freeText("reason"))
    }

    package func operation(_ change: LeaseChange, in call: RoutedRequest) throws(Problem) -> ConsumerOperation {
        let delays: ClosedRange<Duration> = .zero...ConsumerLimits.delayMax
        switch change {
        case .nack:
            let names = ["leases", "delay", "reason", "dead", "detail"]
            let fields = try fields(of: call, names, example: Self.leasesExample)
            let delay = try fields.duration("delay", in: delays)
            let (reason, detail) = try (fields.freeText("reason"), fields.freeText("detail"))
            return try .nack(fields.leases(), delay: delay, reason: reason, dead: fields.flag("dead"), detail: detail)
        case .release:
            let fields = try fields(of: call, ["leases", "delay"], example: Self.leasesExample)
            let delay = try fields.duration("delay", in: delays)
            return try .release(fields.leases(), delay: delay)
        case .extend:
            let fields = try fields(of: call, ["leases", "for"], example: Self.leasesExample)
            return try .extend(fields.leases(), duration: fields.leaseDuration("for"))
        }
    }

    package func pageLimit(_ call: RoutedRequest) throws(Problem) -> Int {
        try call.query.number("limit", in: 1...UInt64(configuration.listLimitMax)).map(Int.init)
            ?? configuration.listLimit
    }

    /// Parses a JSON body.
    ///
    /// - Parameter example: nil if the body is optional.
    package func fields(
        of call: RoutedRequest,
        _ names: [String],
        ignoring ignored: [String] = [],
        example: String?
    ) throws(Problem) -> JSONFields {
        let request = call.exchange.request
        try origins.requireJSON(request)
        let body = example == nil && Self.isAbsent(request.body) ? Array("{}".utf8) : request.body
        return try JSONFields(body: body, names: names, ignoring: ignored, example: example ?? "{}")
    }

    /// Generated clients send `null` for a body that is not set.
    private static func isAbsent(_ body: [UInt8]) -> Bool {
        let null = "null".utf8
        return body.isEmpty || (body.starts(with: null) && body.dropFirst(null.count).allSatisfy(\.isJSONWhitespace))
    }
}
