// A retention rule in words and badges, and the dialogs that change it.
import { request } from "./api.js"
import { h } from "./dom.js"
import { controls, create, note, showDialog } from "./form.js"
import { approve, confirmChange } from "./preview.js"
import { badge, button, field, input, perform } from "./widgets.js"

/**
 * @typedef {{maxAge: string | null, maxMessages: number | null, maxBytes: number | null,
 *   whenFull?: string | null}} Limits
 * @typedef {Limits & {name: string, recipient?: string, recipientPrefix?: string, untilHandled: boolean,
 *   paused: boolean, state: string}} Rule
 * @typedef {{refreshing: (action: () => Promise<string>) => () => Promise<string>}} View
 */

/** @type {import("./form.js").Setting[]} */
const SCOPE = [
  { name: "recipient", label: "Recipient" },
  { name: "recipientPrefix", label: "Or a prefix of recipients" },
]

/** @type {import("./form.js").Setting[]} */
const LIMITS = [
  { name: "maxAge", label: "Age limit", hint: "None, or such as 30d" },
  { name: "maxMessages", label: "Message limit", hint: "None", kind: "number" },
  { name: "maxBytes", label: "Size limit", hint: "None, or such as 1GiB" },
  {
    name: "whenFull",
    label: "At the message or size limit",
    choices: { "": "Drop the oldest, unless kept", refuse: "Refuse senders", drop: "Drop even unhandled jobs" },
  },
  { name: "untilHandled", label: "Remove messages once they are handled", kind: "flag" },
]

const EFFECT = "A rule replaces the policy and the queues' own cleanup. Its limits also remove the unhandled jobs of "
  + "queues that don't keep them."

/** @param {string} name */
const rulePath = (name) => `/retention/rules/${encodeURIComponent(name)}`

/** @param {Rule} rule */
export const scopeText = ({ recipient, recipientPrefix }) => recipient ? `Messages to ${recipient}`
  : recipientPrefix ? `Each recipient that starts with ${recipientPrefix}` : "Each recipient"

/** @param {Rule} rule */
export const ruleBadges = ({ untilHandled, whenFull, paused, state }) => [
  state === "no-keep-consumer" ? badge("warn", "Until handled has no effect: no queue keeps these jobs")
    : untilHandled && badge("accent", "Until handled"),
  whenFull && badge("neutral", whenFull === "refuse" ? "Refuses when full" : "Drops when full"),
  paused && badge("warn", "Paused"),
]

/** @param {View} view @param {import("./form.js").Values} defaults */
export function createRule(view, defaults = {}) {
  const name = input({ required: true, value: defaults.name, pattern: "(?!\\.\\.?$).*" })
  const { rows, filled } = controls([...SCOPE, ...LIMITS], defaults)
  const nameField = h("div", "whole", field("Name", name))
  showDialog("New rule", "Create", [note(EFFECT), nameField, ...rows], view.refreshing(async () => {
    await approve({ method: "PUT", path: rulePath(name.value), body: filled() })
    await create("rule", rulePath(name.value), filled())
    return "Rule created."
  }))
}

/** @param {View} view @param {Rule} rule */
export function ruleButtons(view, rule) {
  const { name, paused } = rule
  const change = (/** @type {object} */ changes) =>
    request(rulePath(name), { method: "PATCH", body: JSON.stringify(changes) })
  const toggle = view.refreshing(async () => {
    await change({ paused: !paused })
    return paused ? "Rule resumed." : "Rule paused. It removes and refuses nothing."
  })
  const resume = () => confirmChange({ method: "PATCH", path: rulePath(name), body: { paused: false } },
    { title: `Resume ${name}?`, detail: "The messages beyond its limits are removed permanently.", verb: "Resume" },
    toggle)
  function edit() {
    const { rows, changes } = controls(LIMITS, rule)
    const fields = [note(`${scopeText(rule)}. ${EFFECT}`), ...rows]
    showDialog(`Edit the rule ${name}`, "Save", fields, view.refreshing(async () => {
      await approve({ method: "PATCH", path: rulePath(name), body: changes() })
      await change(changes())
      return "Rule saved."
    }))
  }
  const remove = () => confirmChange({ method: "DELETE", path: rulePath(name) }, {
    title: `Remove the rule ${name}?`,
    detail: "The next matching rule, the queues' own cleanup or the policy then applies, also to existing messages.",
    verb: "Remove",
    tone: "bad",
  }, view.refreshing(async () => {
    await request(rulePath(name), { method: "DELETE" })
    return "Rule removed."
  }))
  return h("div", "row", paused ? button("Resume rule", resume) : button("Pause rule", () => perform(toggle)),
    button("Edit rule", edit), button("Remove rule", remove, "small danger"))
}
