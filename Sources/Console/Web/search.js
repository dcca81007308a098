// The messages that contain a text, newest first. A node searches for about a second, and then links to the rest.
import { APIError, json, sleep } from "./api.js"
import { h, patch } from "./dom.js"
import { count, time } from "./format.js"
import { loadStates } from "./job-states.js"
import { messageRow } from "./message.js"
import { emptyPeriod } from "./period.js"
import { listPath, PAGE_SIZE } from "./tail.js"
import { alertArea, button, card, empty, failure } from "./widgets.js"

/** @typedef {import("./tail.js").Filter} Filter */

/** A search loads whole messages, because a match can be anywhere. It pauses after this many characters. */
const LOADED_MAX = 10000000
const RETRY_PAUSE = 1000

/** @param {unknown} error */
const isTemporary = (error) => error instanceof APIError && (error.status === 0 || error.status >= 500)

/** @param {unknown} error @returns {error is APIError} */
const isRateLimit = (error) => error instanceof APIError && error.status === 429

export class Search {
  /** @param {Filter} filter @param {AbortSignal} signal @param {HTMLElement} form */
  constructor(filter, signal, form) {
    const { contains, since, until, before } = filter
    this.filter = filter
    /** The link to the messages that are not searched yet. Empty once there are none. */
    this.next = listPath(filter, { contains, since, until, before, order: "desc", limit: PAGE_SIZE, preview: null })
    /** How far back the search has looked, in words. */
    this.reach = ""
    this.isSlowed = false
    this.run = new AbortController()
    this.rows = h("div")
    this.alert = alertArea()
    this.controls = h("span", "row")
    this.footer = h("footer", "row optional")
    this.element = card("Search results", this.controls, form, this.alert, this.rows, this.footer)
    signal.addEventListener("abort", () => this.stop())
    this.start()
  }

  /** Searches until it has another page of matches. */
  async start() {
    this.run = new AbortController()
    const { signal } = this.run
    const goal = this.rows.childElementCount + PAGE_SIZE
    let loaded = 0
    while (!signal.aborted) {
      this.render()
      try {
        loaded += await this.step(signal)
        patch(this.alert)
        if (!this.next || this.rows.childElementCount >= goal || loaded >= LOADED_MAX) this.stop()
      } catch (error) {
        if (signal.aborted) return
        await this.recover(error)
      }
    }
  }

  /** @param {unknown} error */
  async recover(error) {
    // A long search reaches the rate limit by design, and continues at that rate.
    this.isSlowed = this.isSlowed || isRateLimit(error)
    patch(this.alert, !isRateLimit(error) && h("div", "padded", failure(error)))
    this.render()
    if (isRateLimit(error)) await sleep(Math.max(error.retryAfter * 1000, RETRY_PAUSE))
    else if (isTemporary(error)) await sleep(RETRY_PAUSE)
    else this.stop()
  }

  stop() {
    this.run.abort()
    this.render()
  }

  /** @param {AbortSignal} signal @returns {Promise<number>} How many characters it has loaded. */
  async step(signal) {
    /** @type {{messages: import("./message.js").Message[], next: string, more: boolean}} */
    const page = await json(this.next, { signal })
    // A node that is rebuilding its index makes no progress.
    if (page.next === this.next && page.more) await sleep(RETRY_PAUSE)
    const reach = page.more ? await this.describeReach(page.next, signal) : ""
    signal.throwIfAborted()
    for (const message of page.messages) {
      const row = messageRow(message,
        { searchText: this.filter.contains, loadStates, afterDelete: () => this.remove(row) })
      this.rows.append(row)
    }
    this.next = page.more ? page.next : ""
    this.reach = reach
    return page.messages.reduce((sum, { content }) => sum + content.length, 0)
  }

  /**
   * A link has only an ID. The message before it tells the time.
   * @param {string} link
   * @param {AbortSignal} signal
   */
  async describeReach(link, signal) {
    const before = new URL(link, location.href).searchParams.get("before")
    const path = listPath(this.filter, { before, order: "desc", limit: 1, preview: 1 })
    // If the step has used up the rate, a failure here would repeat that step forever.
    const { messages } = await json(path, { signal }).catch((error) => {
      if (isRateLimit(error)) return { messages: [] }
      throw error
    })
    return `Searched back to #${before}${messages.length ? `, ${time(messages[0].timestamp)}` : ""}`
  }

  /** @param {Element} row */
  remove(row) {
    row.remove()
    this.render()
  }

  render() {
    const isRunning = !this.run.signal.aborted
    const found = this.rows.childElementCount
    const reach = this.next ? this.reach : "Search complete"
    const activity = this.isSlowed ? "Searching, slowed by the rate limit…" : "Searching…"
    const status = [isRunning && activity, reach, `${count(found)} found`].filter(Boolean).join(" · ")
    const toggle = isRunning ? button("Stop", () => this.stop()) : button("Continue", () => this.start())
    patch(this.controls, h("span", { role: "status" }, status), this.next && toggle)
    patch(this.footer,
      !this.next && !found
        && (emptyPeriod(this.filter) ?? empty("No matching messages", "The search ignores case, but not accents.")),
      this.next && !isRunning && found > 0 && button("Find older messages", () => this.start()))
  }
}
