// Loads the jobs of a queue: a page of one state, optionally narrowed by group or reason, or one job by its ID.
import { APIError, json, withQuery } from "./api.js"
import { consumerPath } from "./consumer.js"
import { positionAfter } from "./live.js"
import { PREVIEW } from "./message.js"

/**
 * @typedef {import("./message.js").Message} Message
 * @typedef {{message: Message, attempt?: number, until?: string | null, deadSince?: string,
 *   reason?: string | null, started?: string, worker?: string}} Job
 * @typedef {Partial<Job> & {id: number, state: State | "done", outcome?: string, detail?: string,
 *   waitsFor?: string, blockedBy?: number, due?: string}} FoundJob
 * @typedef {"unread" | "leased" | "waiting" | "dead" | "moved"} State
 * @typedef {{group?: string, reason?: string}} Search
 * @typedef {{view: import("./live.js").LiveView, consumer: import("./consumer.js").Consumer, state: State,
 *   search: Search}} List
 * @typedef {{jobs: Job[], next: string | false | null, gap?: {through: number}}} Page
 */

const PAGE_SIZE = 20
/** A search can return empty pages before its first match. After this many, the user decides whether to continue. */
const EMPTY_PAGES_MAX = 20

/** @param {List} list */
export async function loadPage(list) {
  let page = await requestPage(list, list.view.query.after)
  for (let pages = 1; !page.jobs.length && page.next && pages < EMPTY_PAGES_MAX; pages++) {
    page = { ...await requestPage(list, page.next), gap: page.gap }
  }
  return page
}

/** @param {List} list @param {string | undefined} after @returns {Promise<Page>} */
async function requestPage({ view: { signal }, consumer, state, search }, after) {
  const get = (/** @type {string} */ path, /** @type {import("./api.js").Query} */ query) =>
    json(withQuery(path, { ...query, limit: PAGE_SIZE, preview: PREVIEW }), { signal })
  if (state === "unread") {
    // A read by consumer always starts at its position. The `next` link has the filter that later pages need.
    const page = after?.startsWith("?") ? await json(`/messages${after}`, { signal })
      : await get("/messages", { consumer: consumer.name })
    const jobs = page.messages.map((/** @type {Message} */ message) => ({ message }))
    return { jobs, next: page.more && new URL(page.next, location.href).search, gap: page.gap }
  }
  if (state === "moved") {
    /** @type {{messages: Message[], next: string, more: boolean}} */
    const page = await get("/messages", { recipient: consumer.deadTo, after, skip_gaps: "true" })
    const own = page.messages.filter((copy) => copy.dead?.consumer === consumer.name && matches(copy, search))
    const jobs = own.map((message) =>
      ({ message, attempt: message.dead?.attempts, reason: message.dead?.reason, deadSince: message.timestamp }))
    return { jobs, next: positionAfter(page) }
  }
  const page = await get(`${consumerPath(consumer.name)}/open`, { state, after, ...search })
  return { jobs: page.open, next: positionAfter(page) }
}

/**
 * The API can redrive moved dead letters by group and reason, but lists them only as ordinary messages.
 * @param {Message} copy
 * @param {Search} search
 */
const matches = (copy, { group, reason = "" }) =>
  (!group || copy.group === group) && (copy.dead?.reason ?? "").toLowerCase().includes(reason.toLowerCase())

/**
 * @param {string} queue
 * @param {string} text What the user typed.
 * @param {AbortSignal} [signal]
 * @returns {Promise<FoundJob | string>} The job, or why there is none.
 */
export async function findJob(queue, text, signal) {
  const id = /^#?(\d+)$/.exec(text)?.[1]
  if (!id) return "A job's ID is a number. The sender got it in the response."
  try {
    return await json(withQuery(`${consumerPath(queue)}/messages/${id}`, { preview: PREVIEW }), { signal })
  } catch (error) {
    if (error instanceof APIError && [400, 404].includes(error.status)) return error.message
    throw error
  }
}
