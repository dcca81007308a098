import HTTPAPI
import HTTPTypes
import NodeAPI

/// A temporary, paused copy of a queue. It protects the queue's jobs from retention between the request that makes the
/// queue release them and the one that makes another queue take them over.
struct StandIn {
    /// Leaves space for the suffix within the limit of a name.
    private static let stemBytesMax: Int = 230

    let name: String
    private var settings = SetupValue.empty

    /// One that an interrupted run has left.
    init(name: String) { self.name = name }

    init(for queue: String, settings current: SetupValue, after position: SetupValue?) {
        // The queue's own name is inside a confined token's prefix.
        var stem = queue
        while stem.utf8.count > Self.stemBytesMax { stem.unicodeScalars.removeLast() }
        name = "\(stem).stand-in-\(UInt32.random(in: 0...UInt32.max))"
        settings = current.selecting(SettingsPatch.filterNames + ["keep"])
        // A cleanup also exempts messages from the policy's size limit.
        if current["removeHandled"] != nil {
            settings["removeHandled"] = SetupValue(.text(ResourceKind.removeHandledMax))
        }
        settings["after"] = position
        settings["paused"] = SetupValue(.literal("true"))
        settings["labels"] = SetupValue(.object([(ResourceKind.standInLabel, SetupValue(.text("apply")))]))
    }

    var creation: SetupPlan.Step { step(.put, settings) }

    /// Turns the cleanup off first, because it would outlive the queue.
    var removal: [SetupPlan.Step] {
        [step(.patch, SetupValue(.object([("removeHandled", SetupValue.null)]))), step(.delete, nil)]
    }

    private func step(_ method: HTTPRequest.Method, _ body: SetupValue?) -> SetupPlan.Step {
        SetupPlan.Step(method: method, kind: .consumer, name: name, body: body, isOfStandIn: true)
    }
}
