// The newest messages that match a filter. A stream would deliver every message of a busy cluster, faster than a page
// can show them, so the tail waits with a long poll and then fetches only the newest page.
import { APIError, json, withQuery } from "./api.js"
import { PREVIEW } from "./message.js"
import { prefixFor } from "./session.js"

/** @typedef {import("./message.js").Message} Message */
/**
 * @typedef {{sender: string, recipient: string, since: string, until: string, before: string,
 *   contains: string}} Filter
 */

export const PAGE_SIZE = 50

/**
 * A request for the messages of a filter's sender and recipient. Stale reads also work while there is no primary.
 * @param {Filter} filter
 * @param {import("./api.js").Query} query
 */
export function listPath({ sender, recipient }, query) {
  const recipientPrefix = recipient || sender ? undefined : prefixFor("read")
  return withQuery("/messages",
    { sender, recipient, recipientPrefix, consistency: "stale", preview: PREVIEW, ...query })
}

export class Tail {
  /** @param {Filter} filter @param {AbortSignal} signal */
  constructor(filter, signal) {
    this.filter = filter
    this.signal = signal
    /** @type {Message[]} Newest first, with none missing in between. */
    this.messages = []
    this.hasOlder = false
    /** The link to the messages that were sent since the last load. */
    this.next = ""
  }

  /** @param {import("./api.js").Query} query */
  list(query) {
    return json(listPath(this.filter, query), { signal: this.signal })
  }

  /** Loads the first page at once. Later calls wait up to 10 seconds for new messages. */
  async advance() {
    try {
      if (this.next) {
        const page = await json(`${this.next}&wait=10s`, { signal: this.signal })
        this.next = page.next.replace(/&wait=\w+/, "")
        if (!page.messages.length) return
      }
      await this.load(this.next ? this.messages[0]?.id : undefined)
    } catch (error) {
      // Start over: the next node may have other messages, and 410 means that the position no longer exists.
      this.next = ""
      if (!(error instanceof APIError && error.status === 410)) throw error
      await this.load(undefined)
    }
  }

  /** @param {number | undefined} after The newest message that is already loaded. */
  async load(after) {
    const { since, until, before } = this.filter
    const { next } = await this.list({ after: "latest", limit: 1 })
    let page = await this.list({ order: "desc", limit: PAGE_SIZE, ...after ? { after } : { since, until, before } })
    while (page.more && !page.messages.length) page = await json(page.next, { signal: this.signal })
    const isContiguous = after && !page.more
    const messages = isContiguous ? [...page.messages, ...this.messages] : page.messages
    this.hasOlder = isContiguous ? this.hasOlder || messages.length > PAGE_SIZE : page.more
    this.messages = messages.slice(0, PAGE_SIZE)
    this.next = next
  }
}
