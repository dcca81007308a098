import HTTPTypes
import TandemSecurity
import TandemSharedAPI

// The routes that this target adds to a node.
extension Routes {
    static func table(_ queues: QueueContext, hookEvents: HookEventHandler, backlogs: BacklogSurvey) -> [Route] {
        let groups: [[Route]] = [
            consumers(queues), schedules(queues), deletions(DeletionHandler(queues: queues)),
            overview(OverviewHandler(queues: queues, survey: backlogs)), retention(RetentionHandler(queues: queues)),
            hooks(HookHandler(queues: queues), events: hookEvents), planning(queues),
        ]
        return Array(groups.joined())
    }

    /// The parameters of every list of named resources.
    private static let listing = ["prefix", "after", "limit", "consistency"]

    private static func deletions(_ handler: DeletionHandler) -> [Route] {
        let parameters = ["participant", "recipient", "after", "copies"]
        return [
            Route(.delete, "/messages", needs: .send(least: "send"), query: parameters, handler.deleteMatching),
            Route(.delete, "/messages/{id}", needs: .post, query: ["copies"], handler.delete),
        ]
    }

    private static func planning(_ queues: QueueContext) -> [Route] {
        let (previews, changes) = (PreviewHandler(queues: queues), ChangesHandler(queues: queues))
        return [
            Route(.post, "/preview", needs: .receive, as: .routine, body: .messages, query: ["wait"], previews.preview),
            Route(.post, "/changes", needs: .receive, body: .changes, query: ["copies"], changes.commit),
        ]
    }

    private static func hooks(_ hooks: HookHandler, events: HookEventHandler) -> [Route] {
        let needs = Requirement.send(least: "admin, or send and receive with a prefix")
        return [
            Route(.get, "/hooks", needs: needs, query: listing + ["only"], hooks.list),
            Route(.post, "/hooks/{name}", needs: .signature, as: .routine, events.receive),
            Route(.put, "/hooks/{name}", needs: needs, query: ["copies"], hooks.set),
            Route(.get, "/hooks/{name}", needs: needs, hooks.show),
            Route(.delete, "/hooks/{name}", needs: needs, query: ["copies"], hooks.remove),
        ]
    }

    private static func overview(_ handler: OverviewHandler) -> [Route] {
        let ranking = ["search", "only", "sort", "offset", "limit"]
        return [
            Route(.get, "/backlogs", needs: .receive, query: ranking, handler.rankConsumers),
            Route(.get, "/consumers/{name}/activity", needs: .receive, handler.showActivity),
        ]
    }

    private static func retention(_ handler: RetentionHandler) -> [Route] {
        [
            Route(.get, "/retention", needs: .scope(.status), query: ["consistency"], handler.showPolicy),
            Route(.put, "/retention", needs: .scope(.admin), handler.setPolicy),
            Route(.get, "/retention/cleanups", needs: .scope(.admin), handler.listCleanups),
            Route(.get, "/retention/rules", needs: .scope(.admin), query: listing, handler.listRules),
            Route(.get, "/retention/rules/{name}", needs: .scope(.admin), handler.showRule),
            Route(.put, "/retention/rules/{name}", needs: .scope(.admin), handler.setRule),
            Route(.patch, "/retention/rules/{name}", needs: .scope(.admin), handler.setRule),
            Route(.delete, "/retention/rules/{name}", needs: .scope(.admin), handler.removeRule),
            Route(.get, "/retention/usage", needs: .scope(.admin), query: ["limit"], handler.showUsage),
        ]
    }

    private static func schedules(_ queues: QueueContext) -> [Route] {
        let (schedules, recurring) = (ScheduleHandler(queues: queues), RecurringHandler(queues: queues))
        let filter = ["recipient", "sender", "after"]
        return [
            Route(.get, "/scheduled", needs: .receive, query: filter + ["limit", "preview"], schedules.list),
            Route(.delete, "/scheduled", needs: .post, query: filter + ["copies"], schedules.cancelMatching),
            Route(.get, "/scheduled/{id}", needs: .receive, schedules.show),
            Route(.delete, "/scheduled/{id}", needs: .post, query: ["copies"], schedules.cancel),

            Route(.get, "/recurring", needs: .receive, query: listing + ["preview"], recurring.list),
            Route(.put, "/recurring/{name}", needs: .recur, body: .messages, query: ["copies"], recurring.set),
            Route(.patch, "/recurring/{name}", needs: .recur, body: .messages, query: ["copies"], recurring.set),
            Route(.get, "/recurring/{name}", needs: .receive, query: ["from"], recurring.show),
            Route(.delete, "/recurring/{name}", needs: .recur, query: ["copies"], recurring.remove),
            Route(.post, "/recurring/{name}/run", needs: .recur, query: ["copies"], recurring.run),
        ]
    }

    private static func consumers(_ queues: QueueContext) -> [Route] {
        let (consumers, work) = (ConsumerHandler(queues: queues), WorkHandler(queues: queues))
        let (jobs, redrives) = (JobHandler(queues: queues), RedriveHandler(queues: queues))
        let (path, ack, copies) = ("/consumers/{name}", "/consumers/{name}/ack", ["copies"])
        let openParameters = ["state", "group", "reason", "after", "limit", "preview"]
        let jobParameters = ["wait", "preview"]
        let polling = ["wait"] + copies
        return [
            Route(.get, "/consumers", needs: .receive, query: listing, consumers.list),
            Route(.put, path, needs: .receive, query: copies, consumers.set),
            Route(.patch, path, needs: .receive, query: ["skip"] + copies, consumers.set),
            Route(.get, path, needs: .receive, consumers.show),
            Route(.delete, path, needs: .receive, query: copies, consumers.remove),
            Route(.get, path + "/open", needs: .receive, query: openParameters, consumers.listOpen),
            Route(.get, path + "/messages/{id}", needs: .receive, query: jobParameters, mayLast: ["wait"], jobs.show),
            Route(.get, path + "/recipients", needs: .receive, consumers.showRecipients),
            Route(.get, path + "/groups", needs: .receive, query: ["limit"], consumers.listGroups),
            Route(.post, path + "/lease", needs: .receive, as: .lease, query: polling, mayLast: ["wait"], work.lease),
            Route(.post, ack, needs: .receive, as: .settlement, body: .messages, query: copies, work.acknowledge),
            Route(.post, path + "/nack", needs: .receive, as: .settlement, query: copies, work.change(.nack)),
            Route(.post, path + "/release", needs: .receive, as: .settlement, query: copies, work.change(.release)),
            Route(.post, path + "/extend", needs: .receive, as: .settlement, query: copies, work.change(.extend)),
            Route(.post, path + "/cancel", needs: .receive, query: copies, jobs.cancel),
            Route(.post, path + "/seek", needs: .receive, query: copies, work.seek),
            Route(.post, path + "/redrive", needs: .receive, query: copies, redrives.redrive),
        ]
    }
}
