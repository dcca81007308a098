// The components that several views share.
import { APIError } from "./api.js"
import { byId, h } from "./dom.js"
import { relative, time } from "./format.js"

/** @typedef {import("./dom.js").Child} Child */
/** @typedef {"accent" | "good" | "warn" | "bad" | "neutral"} Tone */

/** @param {Tone} tone @param {string} text */
export const badge = (tone, text) => h("span", `badge ${tone}`, text)

/** @param {string} text It can be only the start of a message. */
export const startsLikeJSON = (text) => /^\s*[{[][\s{[]*"/.test(text)

/** The attribute `dir` for an application's text. JSON runs from left to right, whatever its strings' language. */
export const directionOf = (text = "") => startsLikeJSON(text) ? "ltr" : "auto"

/** An application's text, such as a message or the reason for a failure. */
export const excerpt = (style = "", text = "") => h("code", { class: style, dir: directionOf(text) }, text)

/** @param {string} label @param {HTMLElement} control */
export const field = (label, control) => h("label", "field", h("span", "", label), control)

/** @param {import("./dom.js").Attributes} attributes */
export const input = (attributes) => h("input", { autocapitalize: "off", spellcheck: "false", ...attributes })

/** @param {string} label @param {() => unknown} onclick */
export const button = (label, onclick, style = "small") => h("button", { type: "button", class: style, onclick }, label)

/** @param {string} label @param {Child[]} value */
export const fact = (label, ...value) => h("div", "", h("dt", "", label), h("dd", "", ...value))

/** @param {string} label @param {string} value @param {Child} note @param {Tone | false} [tone] */
export function stat(label, value, note, tone) {
  return fact(label, h("strong", tone ? `clip toned ${tone}` : "clip", value), h("small", "", note))
}

/**
 * A time relative to now. Its tooltip has the exact time.
 * @param {string} moment
 */
export const when = (moment, prefix = "") =>
  h("time", { datetime: moment, title: time(moment) }, prefix + relative(moment))

/**
 * A table whose first column names the row. The other columns are aligned right.
 * @param {Child[]} headings
 * @param {{key: string, cells: Child[]}[]} rows
 */
export function table(headings, rows) {
  const cell = (/** @type {Child} */ value) => h("td", value === "0" || value === "–" ? "muted" : "", value)
  return h("table", "", h("thead", "", h("tr", "", ...headings.map((heading) => h("th", { scope: "col" }, heading)))),
    h("tbody", "", ...rows.map(({ key, cells }) => h("tr", { "data-key": key }, ...cells.map(cell)))))
}

/** @param {string} title @param {Child} aside @param {Child[]} body */
export function card(title, aside, ...body) {
  const header = h("header", "row", h("h2", "", title), h("small", "end", aside))
  return h("section", { class: "card", "aria-label": title }, header, ...body)
}

/** @param {string} title @param {string} advice @param {string} [command] */
export function empty(title, advice, command) {
  return h("div", "empty", h("h2", "", title), h("p", "muted", advice), command && h("pre", "", command))
}

/** @param {Tone} tone @param {string} title @param {Child} [detail] */
export const notice = (tone, title, detail) => h("p", `notice ${tone}`, h("strong", "", title), " ", detail)

/**
 * Describes a failed request. Other errors are bugs, and are rethrown.
 * @param {unknown} error
 */
export function failure(error) {
  if (!(error instanceof APIError)) throw error
  return notice("bad", `${error.title}.`, error.message)
}

/** A place for errors, which screen readers announce. It takes no space while it is empty. */
export const alertArea = () => h("div", { role: "alert", class: "optional" })

/** @param {HTMLElement} content */
export function toast(content) {
  byId("toast").replaceChildren(content)
  setTimeout(() => content.remove(), content.matches(".bad") ? 15000 : 4000)
}

/**
 * Runs a user's command and reports its result.
 * @param {() => Promise<string>} action
 */
export async function perform(action) {
  toast(await action().then((result) => notice("good", result), failure))
}

/** @typedef {{title: string, detail: string, verb: string, refusal?: string, tone?: Tone}} Question */

/** @param {Question} question @param {HTMLElement[]} warnings @returns {Promise<boolean>} */
export function ask({ title, detail, verb, refusal = "Cancel", tone = "accent" }, warnings = []) {
  const dialog = h("dialog", { class: "card", "aria-label": title },
    h("form", { method: "dialog", class: "stack" }, h("h2", "", title), h("p", "muted", detail), ...warnings,
      h("div", "row", h("button", "end", refusal), h("button", { class: `solid ${tone}`, value: "yes" }, verb))))
  document.body.append(dialog)
  dialog.showModal()
  return new Promise((resolve) => {
    dialog.onclose = () => {
      dialog.remove()
      resolve(!!dialog.returnValue)
    }
  })
}

/**
 * Runs a command if the user confirms it.
 * @param {Question} question
 * @param {() => Promise<string>} action
 */
export async function confirmAndPerform(question, action) {
  if (await ask(question)) await perform(action)
}

/** @param {HTMLElement} source @param {string} [text] The text to copy, if it differs from the displayed one. */
export function copyButton(source, text) {
  return button("Copy", async () => {
    try {
      await navigator.clipboard.writeText(text ?? source.textContent ?? "")
      toast(notice("good", "Copied."))
    } catch {
      // Browsers offer the clipboard only over HTTPS and on localhost.
      getSelection()?.selectAllChildren(source)
      toast(notice("neutral", "Selected.", "Press Ctrl+C or ⌘C to copy."))
    }
  }, "small end")
}
