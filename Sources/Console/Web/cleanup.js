// What removes a queue's messages: its own setting or retention rules. Only admins can read rules and usage.
import { APIError, json } from "./api.js"
import { h } from "./dom.js"
import { bytes, plural } from "./format.js"
import { createRule, ruleBadges, ruleButtons, scopeText } from "./rule.js"
import { may } from "./session.js"
import { holderLinks, loadUsage } from "./storage.js"
import { button, card, fact } from "./widgets.js"

/** @typedef {import("./consumer.js").Consumer} Consumer */
/** @typedef {import("./rule.js").Rule} Rule */

/** In milliseconds. The API can't select rules or usage by queue, so the responses can be large. */
const RELOAD_INTERVAL = 10000
/** The API's limit. */
const PAGE_SIZE = 1000
const RULES_SHOWN_MAX = 5

export class CleanupCard {
  constructor() {
    /** @type {Rule[]} */
    this.rules = []
    /** @type {import("./storage.js").Usage["recipients"]} */
    this.usage = []
    this.loadedAt = -Infinity
  }

  /** @param {import("./live.js").LiveView} view @param {Consumer} consumer */
  async load(view, consumer) {
    if (may("admin") && performance.now() - this.loadedAt > RELOAD_INTERVAL) await this.reload(view.signal)
    const refreshing = (/** @type {() => Promise<string>} */ action) => view.refreshing(async () => {
      const result = await action()
      this.loadedAt = -Infinity
      return result
    })
    const { name, recipient, recipientPrefix, removeHandled } = consumer
    const rules = rulesOf(consumer, this.rules)
    const defaults = { name, recipient, recipientPrefix, untilHandled: !!removeHandled }
    const own = this.usage.filter(({ recipient }) => receives(consumer, recipient))
    const holders = [...new Set(own.flatMap(({ heldBy }) => heldBy))]
    const total = (/** @type {"messages" | "bytes"} */ key) => own.reduce((sum, usage) => sum + usage[key], 0)
    const mayAddRule = may("admin") && !(recipient && rules[0]?.recipient)
    return card("Cleanup", mayAddRule && button("New rule", () => createRule({ refreshing }, defaults)),
      h("dl", "settings",
        fact("Handled jobs", handledText(consumer, rules)),
        fact("Unhandled jobs", unhandledText(consumer, rules)),
        own.length > 0 && fact("Stored", `${plural(total("messages"), "message")}, ${bytes(total("bytes"))}`),
        holders.length > 0 && fact("Held by", ...holderLinks(holders))),
      h("ol", "rows rules optional", ...rules.slice(0, RULES_SHOWN_MAX).map((rule) => ruleRow({ refreshing }, rule)),
        rules.length > RULES_SHOWN_MAX && h("li", "", h("a", { href: "#storage" }, "All rules"))))
  }

  /** @param {AbortSignal} signal */
  async reload(signal) {
    const [rules, usage] = await Promise.all([loadRules(signal), loadUsage(PAGE_SIZE, signal)])
    this.rules = rules
    this.usage = usage instanceof APIError ? [] : usage.recipients
    this.loadedAt = performance.now()
  }
}

/** @param {AbortSignal} signal @returns {Promise<Rule[]>} */
async function loadRules(signal, path = `/retention/rules?limit=${PAGE_SIZE}`) {
  const { rules, more, next } = await json(path, { signal })
  return more ? [...rules, ...await loadRules(signal, next)] : rules
}

/** @param {Consumer} consumer */
const namedRecipients = ({ recipient, recipients }) => recipient ? [recipient] : recipients

/** @param {Consumer} consumer @param {string} recipient */
const receives = (consumer, recipient) =>
  namedRecipients(consumer)?.includes(recipient) ?? recipient.startsWith(consumer.recipientPrefix ?? "")

/**
 * The rules that apply to any of a queue's recipients.
 * @param {Consumer} consumer
 * @param {Rule[]} rules
 */
function rulesOf(consumer, rules) {
  const prefixOf = (/** @type {Rule | Consumer} */ { recipientPrefix }) => recipientPrefix ?? ""
  const longestFirst = rules.filter((rule) => !rule.recipient).sort((a, b) => prefixOf(b).length - prefixOf(a).length)
  const byPrefix = (/** @type {string} */ name) => longestFirst.find((rule) => name.startsWith(prefixOf(rule)))
  const byName = (/** @type {string} */ name) => rules.find((rule) => rule.recipient === name) ?? byPrefix(name)
  const applied = namedRecipients(consumer)?.map(byName)
    ?? [byPrefix(prefixOf(consumer)), ...rules.filter((rule) => receives(consumer, rule.recipient ?? prefixOf(rule)))]
  return [...new Set(applied)].flatMap((rule) => rule ?? [])
}

/** @param {Consumer} consumer @param {Rule[]} rules */
function handledText({ recipient, removeHandled }, [rule]) {
  const limited = "Stay until a limit removes them"
  if (recipient && rule) return rule.untilHandled && rule.state === "active" ? "Removed by the rule" : limited
  const own = !removeHandled ? limited
    : removeHandled === "0s" ? "Can be removed at once" : `Can be removed after ${removeHandled}`
  return rule || !may("admin") ? `${own}, unless a rule applies` : own
}

/** @param {Consumer} consumer @param {Rule[]} rules */
function unhandledText({ keep }, rules) {
  if (!keep) return h("span", "toned warn", "Limits can remove them")
  const drops = rules.some(({ whenFull, paused }) => whenFull === "drop" && !paused)
  return drops ? h("span", "toned warn", "Dropped at the rule's limit") : "Kept"
}

/** @param {import("./rule.js").View} view @param {Rule} rule */
function ruleRow(view, rule) {
  const { name, maxAge, maxMessages, maxBytes } = rule
  const limits = [maxAge, maxMessages && plural(maxMessages, "message"), maxBytes && bytes(maxBytes)].filter(Boolean)
  return h("li", { class: "stack tight", "data-key": name },
    h("div", "", h("div", "row", h("strong", "", `Rule ${name}`), ...ruleBadges(rule)),
      h("small", "", `${scopeText(rule)}: ${limits.length ? `at most ${limits.join(", ")}` : "no limits"}`)),
    ruleButtons(view, rule))
}
