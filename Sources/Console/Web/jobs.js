// The messages of a queue in one state, with their failed attempts and their commands.
import { APIError, json } from "./api.js"
import { consumerPath, mayChange } from "./consumer.js"
import { h } from "./dom.js"
import { count, plural, time } from "./format.js"
import { findJob, loadPage } from "./job-search.js"
import { messageRow } from "./message.js"
import { approve } from "./preview.js"
import { mayFor } from "./session.js"
import { ask, badge, button, confirmAndPerform, empty, excerpt, perform, when } from "./widgets.js"

/**
 * @typedef {import("./consumer.js").Consumer} Consumer
 * @typedef {import("./consumer.js").Failure} Failure
 * @typedef {import("./job-search.js").Job} Job
 * @typedef {import("./job-search.js").List} List
 * @typedef {import("./job-search.js").State} State
 * @typedef {[import("./widgets.js").Tone, string, string]} Verdict
 */

const STATES = {
  unread: { tab: "Unread", none: "No unread messages", meaning: "Messages that no worker has leased appear here." },
  leased: { tab: "Leased", none: "No leases", meaning: "Messages that workers are processing appear here." },
  waiting: { tab: "Waiting", none: "Nothing is waiting", meaning: "Messages that await another attempt appear here." },
  dead: { tab: "Dead", none: "No dead letters", meaning: "Messages that fail their last attempt appear here." },
  moved: { tab: "Moved", none: "No moved dead letters", meaning: "Dead letters that were sent elsewhere appear here." },
}

/** @type {Record<State | "done", Verdict>} */
const VERDICTS = {
  unread: ["neutral", "Unread", "No worker has leased it yet."],
  leased: ["accent", "Leased", "A worker is processing it."],
  waiting: ["warn", "Waiting", "It awaits another attempt."],
  dead: ["bad", "Dead", "It is no longer retried."],
  moved: ["bad", "Moved", "It failed its last attempt, and was sent to the recipient of dead letters."],
  done: ["neutral", "Outcome unknown", "It has left the queue, which has no record of how."],
}

/** @type {Record<string, Verdict | undefined>} */
const OUTCOMES = {
  acked: ["good", "Done", "It was acknowledged."],
  expired: ["bad", "Expired", "It expired without an ack."],
  deleted: ["warn", "Deleted", "It was deleted without an ack."],
  dropped: ["bad", "Dropped", "A limit or a filling disk removed it without an ack."],
  discarded: ["warn", "Discarded", "It was discarded as a dead letter."],
  skipped: ["warn", "Skipped", "A purge or a seek passed it without an ack."],
  collapsed: ["neutral", "Replaced", "A later job of its group replaced it."],
  moved: ["neutral", "Moved", "A move task sent it to another queue."],
}

/** @type {Record<string, string | undefined>} */
const OBSTACLES = {
  due: "It is scheduled.",
  pause: "It waits because the queue is paused.",
  delay: "It waits for the queue's delay.",
  group: "It waits for another job of its group.",
  maxLeased: "It waits because the queue is at its lease limit.",
  blocked: "It waits because too many jobs are open.",
  rate: "It waits for the queue's rate limit.",
  worker: "It waits for a worker. No job is running.",
  turn: "It waits for the workers to finish other jobs.",
}

/** A queue remembers the reasons of at least this many dead letters. */
const REASONS_KEPT = 1000

/** @param {Consumer} consumer */
export const busiestState = ({ dead, waiting, unread, leased }) =>
  dead ? "dead" : waiting ? "waiting" : leased && !unread ? "leased" : "unread"

/**
 * @param {import("./live.js").LiveView} view
 * @param {import("./consumer.js").Activity} activity
 * @param {string} requested A state.
 */
export async function loadJobs(view, { consumer, failures }, requested) {
  const mayReadMoved = consumer.deadTo && mayFor("read", consumer.deadTo)
  const states = /** @type {State[]} */ (Object.keys(STATES)).filter((key) => key !== "moved" || mayReadMoved)
  const state = states.find((key) => key === requested) ?? "unread"
  const { job, group, reason } = view.query
  const isSearchable = !job && state !== "unread"
  const search = isSearchable ? { group: group || undefined, reason: reason || undefined } : {}
  const list = { view, consumer, state, search }
  const { bulk, content } = await (job ? loadOne(list, job, failures) : loadList(list, failures))
  const tabs = states.map((key) => view.link({ state: key, after: undefined, job: undefined },
    { "aria-current": !job && key === state && "true", "aria-label": STATES[key].tab },
    STATES[key].tab, key !== "moved" && h("small", "tally", count(consumer[key]))))
  return h("section", { class: "card", "aria-label": "Jobs" },
    h("header", "row", h("nav", { "aria-label": "Message states" }, ...tabs),
      h("div", "row end bulk optional", ...bulk)),
    h("div", { class: "row finder", role: "search", "data-key": "finder" }, view.searchField("job", "Job ID"),
      isSearchable && view.searchField("reason", "Reason contains"),
      isSearchable && view.searchField("group", "Group")),
    ...content)
}

/** @param {List} list @param {Failure[]} failures */
async function loadList(list, failures) {
  const { view, consumer, state } = list
  const { jobs, next, gap } = await loadPage(list)
  const { none, meaning } = STATES[state]
  const condition = conditionText(list)
  const hasDead = state === "dead" && !condition ? consumer.dead > 0 : isDead(state) && jobs.length > 0
  const lacksReasons = state === "dead" && list.search.reason && consumer.dead > REASONS_KEPT
  const nothing = view.query.after || next ? empty("Nothing on this page", meaning)
    : condition ? empty("No matching jobs", `There are none ${condition}.`) : empty(none, meaning)
  const content = [
    gap && h("p", "verdict muted", `Retention may have removed unread messages up to #${gap.through}.`),
    lacksReasons && h("p", "verdict muted", `Only the latest ${count(REASONS_KEPT)} are sure to have a reason.`),
    h("ol", "attempts", ...jobs.map((job) => jobRow(list, job, failures))),
    !jobs.length && nothing,
    view.pager(next),
  ]
  const bulk = hasDead ? bulkCommands(list) : jobs.length && !isDead(state) ? openCommands(list) : []
  return { bulk: mayChange(consumer) ? bulk : [], content }
}

/** @param {import("./job-search.js").FoundJob} job */
export function describeState({ state, outcome = "", waitsFor = "" }) {
  const [tone, label, usualMeaning] = (state === "done" && OUTCOMES[outcome]) || VERDICTS[state]
  return [badge(tone, label), h("span", "muted", OBSTACLES[waitsFor] ?? usualMeaning)]
}

/** @param {List} list @param {string} text @param {Failure[]} failures */
async function loadOne(list, text, failures) {
  const job = await findJob(list.consumer.name, text, list.view.signal)
  if (typeof job === "string") return { bulk: [], content: [empty("No such job", job)] }
  const { id, state, message, reason, detail, due, blockedBy } = job
  const others = { state, reason: reason ?? "", job: undefined, group: undefined, after: undefined }
  const verdict = h("p", "row verdict", h("strong", "", `Job #${id}`), ...describeState(job),
    due && when(due, "Due "),
    !!blockedBy && list.view.link({ job: `${blockedBy}` }, { class: "end" }, `Show job #${blockedBy}`),
    reason && state !== "done" && list.view.link(others, { class: "end" }, "All with this reason"))
  // The commands for moved dead letters need the ID of the copy, which only their list has.
  const isOpen = state !== "done" && state !== "moved"
  const row = message && jobRow({ ...list, state: isOpen ? state : "unread" }, { ...job, message }, failures)
  const lastReason = state === "moved" && reason && excerpt("verdict reason", reason)
  const trace = detail && h("div", "verdict", h("pre", { tabindex: "0", "aria-label": "Failure detail" }, detail))
  return { bulk: [], content: [verdict, h("ol", "attempts", row), lastReason, trace] }
}

/** @param {State} state */
const isDead = (state) => state === "dead" || state === "moved"

/** @param {List} list */
function conditionText({ search: { group, reason } }) {
  return [group && `in the group “${group}”`, reason && `whose reason contains “${reason}”`].filter(Boolean).join(" ")
}

/** @param {List} list @param {{ids?: number[], state?: State, discard?: boolean}} options */
function redrive({ view, consumer, state, search }, options) {
  return view.refreshing(async () => {
    const path = `${consumerPath(consumer.name)}/redrive`
    const body = { ...options, ...!options.ids && search, moved: state === "moved" || undefined }
    if (state === "dead") await approve({ method: "POST", path, body })
    const result = await json(path, { body: JSON.stringify(body) }).catch(async (error) => {
      if (!(error instanceof APIError) || error.field !== "toAll") throw error
      if (!await ask({ title: "Run them in other queues too?", detail: error.message, verb: "Send to all" })) {
        throw new APIError(0, "Cancelled", "Nothing was changed.")
      }
      return json(path, { body: JSON.stringify({ ...body, toAll: true }) })
    })
    return `${plural(result.count, "message")} ${options.discard ? "discarded" : "queued for redelivery"}.`
  })
}

/** @param {List} list @param {string} what @param {number[]} [ids] */
function confirmDiscard(list, what, ids) {
  confirmAndPerform({
    title: `Discard ${what}?`,
    detail: list.state === "moved" ? `This deletes from ${list.consumer.deadTo} what this queue has moved there.`
      : "This queue treats discarded messages as handled. Cleanup then removes them for good, unless another queue "
        + "still needs them.",
    verb: "Discard",
    tone: "bad",
  }, redrive(list, { ids, discard: true }))
}

/** @param {List} list */
function bulkCommands(list) {
  const isMoved = list.state === "moved"
  const condition = conditionText(list)
  const what = isMoved || condition ? `all ${isMoved ? "moved " : ""}dead letters ${condition}`.trim()
    : plural(list.consumer.dead, "dead letter")
  const redriveAll = () => confirmAndPerform({
    title: `Redrive ${what}?`,
    detail: isMoved ? "Each is sent to its original recipient again, as a new message."
      : `The queue ${list.consumer.name} delivers them again, starting with the first attempt.`,
    verb: "Redrive",
  }, redrive(list, {}))
  const which = condition ? "all matching" : "all"
  return [button(`Discard ${which}`, () => confirmDiscard(list, what), "small danger"),
    button(`Redrive ${which}`, redriveAll)]
}

/**
 * The commands for all leased or waiting jobs that match the search.
 * @param {List} list
 */
function openCommands(list) {
  const { view, consumer, state, search } = list
  const condition = conditionText(list)
  const what = `all ${state} jobs ${condition}`.trim()
  const which = condition ? "all matching" : "all"
  const cancelAll = () => confirmAndPerform({
    title: `Cancel ${what}?`,
    detail: "They become dead letters, which you can redrive.",
    verb: "Stop the jobs",
    refusal: "Keep the jobs",
    tone: "bad",
  }, view.refreshing(async () => {
    const result = await json(`${consumerPath(consumer.name)}/cancel`, { body: JSON.stringify({ state, ...search }) })
    return `${plural(result.count, "job")} cancelled.`
  }))
  const retryAll = () => confirmAndPerform(
    { title: `Retry ${what}?`, detail: "Their backoff ends now.", verb: "Retry" }, redrive(list, { state }))
  return [state !== "unread" && button(`Cancel ${which}`, cancelAll, "small danger"),
    state === "waiting" && button(`Retry ${which}`, retryAll)]
}

/** @param {List} list @param {number} id */
function confirmCancel({ view, consumer }, id) {
  confirmAndPerform({
    title: `Cancel job #${id}?`,
    detail: "It becomes a dead letter, which you can redrive. Its worker stops it when it next extends the lease.",
    verb: "Stop the job",
    refusal: "Keep the job",
    tone: "bad",
  }, view.refreshing(async () => {
    const result = await json(`${consumerPath(consumer.name)}/cancel`, { body: JSON.stringify({ ids: [id] }) })
    return result.count ? `Job #${id} cancelled.` : `Job #${id} had already ended.`
  }))
}

/** @param {List} list @param {number} id */
function commands(list, id) {
  if (!mayChange(list.consumer)) return []
  const cancel = button("Cancel job", () => confirmCancel(list, id), "small danger")
  if (list.state === "leased") return [cancel]
  const retry = () => perform(redrive(list, { ids: [id] }))
  if (list.state === "waiting") return [cancel, button("Retry now", retry)]
  return [button("Discard", () => confirmDiscard(list, `dead letter #${id}`, [id]), "small quiet"),
    button("Redrive", retry)]
}

/** @param {List} list @param {Job} job @param {Failure[]} failures */
function jobRow(list, { message, attempt, until, deadSince, reason, started, worker }, failures) {
  const { view, consumer, state } = list
  const row = messageRow(message, { afterDelete: () => view.refresh() })
  if (state === "unread") return h("li", { "data-key": `${message.id}` }, row)
  const limit = consumer.attempts ? ` of ${count(consumer.attempts)}` : ""
  const moment = deadSince ? when(deadSince, "failed ")
    : state === "leased" ? started && when(started, "started ") : until && when(until, "next attempt due ")
  const link = !view.query.job && state !== "moved" && view.link({ job: `${message.id}` }, {}, "Details")
  const earlier = failures.filter(({ id }) => id === message.id).reverse()
  return h("li", { "data-key": `${message.id}` }, row,
    h("ol", { class: "history optional", "aria-label": "Failed attempts" }, ...earlier.map(failureRow)),
    h("div", "attempt",
      h("div", "", reason && excerpt("reason", reason),
        h("small", "", attempt ? `Attempt ${attempt}${limit}` : "Queued", worker && ` on ${worker}`, moment && ", ",
          moment, link && " · ", link)),
      h("div", "row", ...commands(list, message.id))))
}

/** @param {Failure} failure */
function failureRow({ attempt, time: moment, reason }) {
  return h("li", "dot bad", h("small", "", attempt ? `Attempt ${attempt}` : "Attempt"),
    h("time", { datetime: moment }, time(moment)), excerpt("", reason ?? "No reason given"))
}
