// The Storage view: disk use by recipient, and the retention rules and policy.
import { APIError, json, withQuery } from "./api.js"
import { h, patch, svg } from "./dom.js"
import { bytes, count, plural } from "./format.js"
import { LiveView, positionAfter } from "./live.js"
import { createRule, ruleBadges, ruleButtons, scopeText } from "./rule.js"
import { button, card, empty, fact, stat, table, when } from "./widgets.js"

/**
 * @typedef {{messages: number, bytes: number, unhandledMessages: number, unhandledBytes: number,
 *   scheduledBytes?: number}} Amount
 * @typedef {Amount & {measuredAt: string, storedBytes: number, liveBytes: number,
 *   recipients: (Amount & {recipient: string, rule: string | null, heldBy: string[]})[]}} Usage
 * @typedef {import("./rule.js").Limits} Limits
 * @typedef {import("./rule.js").Rule} Rule
 */

/** @param {import("./main.js").Context} context */
export function storageView(context) {
  const { monitor, signal } = context
  const body = h("div", "stack live")
  const view = new LiveView(context, async (view) => {
    const [usage, rules, policy] = await Promise.all([
      loadUsage(20, signal),
      json(withQuery("/retention/rules", { after: view.query.after, limit: 20 }), { signal }),
      json("/retention", { signal }),
    ])
    return () => patch(body,
      ...usage instanceof APIError ? [h("div", "card", empty(usage.title, usage.message))]
        : [usageStats(usage, monitor.status?.storage.freeBytes), recipientList(usage)],
      h("div", "split start", ruleList(view, rules), policyCard(policy)))
  })
  return h("div", "stack", h("h1", "", "Storage"), view.alert, body)
}

/**
 * A new primary has no usage until it has read its log, but it does have the rules.
 * @param {number} limit
 * @param {AbortSignal} signal
 * @returns {Promise<Usage | APIError>}
 */
export async function loadUsage(limit, signal) {
  try {
    return await json(withQuery("/retention/usage", { limit }), { signal })
  } catch (error) {
    if (error instanceof APIError && error.status === 503) return error
    throw error
  }
}

/** @param {string[]} names The queues that have not handled all messages of a recipient. */
export const holderLinks = (names) => names.flatMap((name, index) =>
  [index > 0 && ", ", h("a", { href: withQuery("#consumers", { name }) }, name)])

/** @param {Usage} usage @param {number | null | undefined} freeBytes */
function usageStats(usage, freeBytes) {
  return h("dl", "card stats",
    stat("Log size", bytes(usage.storedBytes), `${bytes(freeBytes)} free on the primary`),
    stat("Still needed", bytes(usage.liveBytes), "Compaction can free the rest"),
    stat("Messages", bytes(usage.bytes), plural(usage.messages, "message")),
    stat("Unhandled", bytes(usage.unhandledBytes), `${count(usage.unhandledMessages)} kept for queues`),
    !!usage.scheduledBytes && stat("Scheduled", bytes(usage.scheduledBytes), "Cancel them to free this space"))
}

/** @param {Amount} amount */
const totalBytes = (amount) => amount.bytes + (amount.scheduledBytes ?? 0)

/** @param {Usage} usage */
function recipientList({ recipients, measuredAt }) {
  const rows = recipients.map((usage) => {
    const bar = (/** @type {number} */ size, /** @type {string} */ tone) =>
      svg("rect", { class: tone, width: `${100 * size / totalBytes(recipients[0])}%`, height: "100%", rx: "3" })
    const name = h("div", "", h("a", { href: withQuery("#messages", { recipient: usage.recipient }) }, usage.recipient),
      svg("svg", { class: "bar", "aria-hidden": "true" },
        bar(totalBytes(usage), "accent"), bar(usage.unhandledBytes, "warn")),
      !!usage.scheduledBytes && h("small", "block", `${bytes(usage.scheduledBytes)} scheduled`),
      usage.heldBy.length > 0 && h("small", "", "Held by ", ...holderLinks(usage.heldBy)))
    const unhandled = usage.unhandledBytes ? h("span", "toned warn", bytes(usage.unhandledBytes)) : "–"
    const cells = [name, bytes(totalBytes(usage)), unhandled, count(usage.messages), usage.rule ?? "–"]
    return { key: usage.recipient, cells }
  })
  return card("Largest recipients", when(measuredAt, "Counted "), rows.length
    ? table(["Recipient", "Size", "Unhandled", "Messages", "Rule"], rows)
    : empty("No messages", "The recipients that use the most disk space appear here."))
}

/** @param {LiveView} view @param {{rules: Rule[], next: string, more: boolean}} page */
function ruleList(view, page) {
  const rows = page.rules.map((rule) => {
    const { name, maxAge, maxMessages, maxBytes } = rule
    const title = h("div", "stack tight",
      h("div", "", h("div", "row", h("strong", "", name), ...ruleBadges(rule)), h("small", "", scopeText(rule))),
      ruleButtons(view, rule))
    return { key: name, cells: [title, maxAge ?? "–", count(maxMessages), bytes(maxBytes)] }
  })
  return card("Retention rules", button("New rule", () => createRule(view)), rows.length
    ? table(["Rule", "Age", "Messages", "Size"], rows)
    : empty("No retention rules", "A rule gives a recipient a quota, or keeps its history for a time."),
  view.pager(positionAfter(page)))
}

/** @param {Limits & {eraseWithin?: string}} policy */
function policyCard({ maxAge, maxMessages, maxBytes, whenFull, eraseWithin }) {
  return card("Policy", "", h("dl", "settings",
    fact("Age", maxAge ?? "Unlimited"), fact("Messages", maxMessages ? count(maxMessages) : "Unlimited"),
    fact("Log size", maxBytes ? bytes(maxBytes) : "Unlimited"),
    !!maxBytes && fact("When full", whenFull === "drop" ? "Drops the oldest" : "Refuses senders"),
    fact("Erases removed content", eraseWithin ? `Within ${eraseWithin}` : "No deadline")))
}
