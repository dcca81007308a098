// The messages of a queue in one state, with their failed attempts and their commands.
import { json, withQuery } from "./api.js"
import { consumerPath, mayChange } from "./consumer.js"
import { h } from "./dom.js"
import { count, plural, time } from "./format.js"
import { positionAfter } from "./live.js"
import { messageRow, PREVIEW } from "./message.js"
import { mayFor } from "./session.js"
import { button, confirmAndPerform, empty, perform, when } from "./widgets.js"

/**
 * @typedef {import("./consumer.js").Consumer} Consumer
 * @typedef {import("./consumer.js").Failure} Failure
 * @typedef {import("./live.js").LiveView} LiveView
 * @typedef {import("./message.js").Message} Message
 * @typedef {{message: Message, attempt?: number, until?: string | null, deadSince?: string,
 *   reason?: string | null}} Job
 * @typedef {"unread" | "leased" | "waiting" | "dead" | "moved"} State
 * @typedef {{view: LiveView, consumer: Consumer, state: State}} List
 */

const PAGE_SIZE = 20
const STATES = {
  unread: { tab: "Unread", none: "No unread messages", meaning: "Messages that no worker has leased appear here." },
  leased: { tab: "Leased", none: "No leases", meaning: "Messages that workers are processing appear here." },
  waiting: { tab: "Waiting", none: "Nothing is waiting", meaning: "Messages that await another attempt appear here." },
  dead: { tab: "Dead", none: "No dead letters", meaning: "Messages that fail their last attempt appear here." },
  moved: { tab: "Moved", none: "No moved dead letters", meaning: "Dead letters that were sent elsewhere appear here." },
}

/** @param {Consumer} consumer */
export const busiestState = ({ dead, waiting, unread, leased }) =>
  dead ? "dead" : waiting ? "waiting" : leased && !unread ? "leased" : "unread"

/**
 * @param {LiveView} view
 * @param {import("./consumer.js").Activity} activity
 * @param {string} requested A state.
 */
export async function loadJobs(view, { consumer, failures }, requested) {
  const mayReadMoved = consumer.deadTo && mayFor("receive", consumer.deadTo)
  const states = /** @type {State[]} */ (Object.keys(STATES)).filter((key) => key !== "moved" || mayReadMoved)
  const state = states.find((key) => key === requested) ?? "unread"
  const list = { view, consumer, state }
  const { jobs, next } = await loadPage(list)
  const tabs = states.map((key) => view.link({ state: key, after: undefined },
    { "aria-current": key === state && "true", "aria-label": STATES[key].tab },
    STATES[key].tab, key !== "moved" && h("small", "tally", count(consumer[key]))))
  const { none, meaning } = STATES[state]
  const hasDead = state === "dead" ? consumer.dead > 0 : state === "moved" && jobs.length > 0
  return h("section", "card",
    h("header", "row", h("nav", { "aria-label": "Message states" }, ...tabs),
      hasDead && mayChange(consumer) && h("div", "row end bulk", ...bulkCommands(list))),
    h("ol", "attempts", ...jobs.map((job) => jobRow(list, job, failures))),
    !jobs.length && empty(view.query.after || next ? "Nothing on this page" : none, meaning),
    view.pager(next))
}

/** @param {List} list @returns {Promise<{jobs: Job[], next: string | false | null}>} */
async function loadPage({ view: { query: { after }, signal }, consumer, state }) {
  const get = (/** @type {string} */ path, /** @type {import("./api.js").Query} */ query) =>
    json(withQuery(path, { ...query, limit: PAGE_SIZE, preview: PREVIEW }), { signal })
  if (state === "unread") {
    // A read by consumer always starts at its position. The `next` link has the filter that later pages need.
    const page = after?.startsWith("?") ? await json(`/messages${after}`, { signal })
      : await get("/messages", { consumer: consumer.name })
    const jobs = page.messages.map((/** @type {Message} */ message) => ({ message }))
    return { jobs, next: page.more && new URL(page.next, location.href).search }
  }
  if (state === "moved") {
    /** @type {{messages: Message[], next: string, more: boolean}} */
    const page = await get("/messages", { recipient: consumer.deadTo, after, skip_gaps: "true" })
    const own = page.messages.filter(({ dead }) => dead?.consumer === consumer.name)
    const jobs = own.map((message) =>
      ({ message, attempt: message.dead?.attempts, reason: message.dead?.reason, deadSince: message.timestamp }))
    return { jobs, next: positionAfter(page) }
  }
  const page = await get(`${consumerPath(consumer.name)}/open`, { state, after })
  return { jobs: page.open, next: positionAfter(page) }
}

/** @param {List} list @param {{ids?: number[], discard?: boolean}} options */
function redrive({ view, consumer, state }, options) {
  return view.refreshing(async () => {
    const body = JSON.stringify({ ...options, moved: state === "moved" || undefined })
    const result = await json(`${consumerPath(consumer.name)}/redrive`, { body })
    return `${plural(result.count, "message")} ${options.discard ? "discarded" : "queued for redelivery"}.`
  })
}

/** @param {List} list @param {string} what @param {number[]} [ids] */
function confirmDiscard(list, what, ids) {
  confirmAndPerform({
    title: `Discard ${what}?`,
    detail: list.state === "moved" ? `This deletes from ${list.consumer.deadTo} what this queue has moved there.`
      : "This queue treats discarded messages as handled. A retention rule with untilHandled then deletes them for "
        + "good, unless another queue still needs them.",
    verb: "Discard",
    tone: "bad",
  }, redrive(list, { ids, discard: true }))
}

/** @param {List} list */
function bulkCommands(list) {
  const isMoved = list.state === "moved"
  const what = isMoved ? "all moved dead letters" : plural(list.consumer.dead, "dead letter")
  const redriveAll = () => confirmAndPerform({
    title: `Redrive ${what}?`,
    detail: isMoved ? "Each is sent to its original recipient again, and reaches every queue of that recipient."
      : `The queue ${list.consumer.name} delivers them again, starting at attempt 1.`,
    verb: "Redrive",
  }, redrive(list, {}))
  return [button("Discard all", () => confirmDiscard(list, what), "small danger"), button("Redrive all", redriveAll)]
}

/** @param {List} list @param {number} id */
function commands(list, id) {
  if (!mayChange(list.consumer) || list.state === "leased") return []
  const retry = () => perform(redrive(list, { ids: [id] }))
  if (list.state === "waiting") return [button("Retry now", retry)]
  return [button("Discard", () => confirmDiscard(list, `dead letter #${id}`, [id]), "small quiet"),
    button("Redrive", retry)]
}

/** @param {List} list @param {Job} job @param {Failure[]} failures */
function jobRow(list, { message, attempt, until, deadSince, reason }, failures) {
  const { view, consumer, state } = list
  const row = messageRow(message, { afterDelete: () => view.refresh() })
  if (state === "unread") return h("li", { "data-key": `${message.id}` }, row)
  const limit = consumer.attempts ? ` of ${count(consumer.attempts)}` : ""
  const moment = deadSince ? when(deadSince, "failed ")
    : until && when(until, state === "leased" ? "lease ends " : "next attempt due ")
  const earlier = failures.filter(({ id }) => id === message.id).reverse()
  return h("li", { "data-key": `${message.id}` }, row,
    h("ol", { class: "history optional", "aria-label": "Failed attempts" }, ...earlier.map(failureRow)),
    h("div", "attempt",
      h("div", "", reason && h("code", "reason", reason),
        h("small", "", attempt ? `Attempt ${attempt}${limit}` : "Queued", moment && ", ", moment)),
      h("div", "row", ...commands(list, message.id))))
}

/** @param {Failure} failure */
function failureRow({ attempt, time: moment, reason }) {
  return h("li", "dot bad", h("small", "", attempt ? `Attempt ${attempt}` : "Attempt"),
    h("time", { datetime: moment }, time(moment)), h("code", "", reason ?? "No reason given"))
}
