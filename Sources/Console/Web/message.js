// One message, as a row that expands to its full content.
import { h } from "./dom.js"
import { bytes, count, time } from "./format.js"
import { badge, copyButton } from "./widgets.js"

/**
 * @typedef {object} Message
 * @property {number} id
 * @property {string} sender
 * @property {string} recipient
 * @property {string} content
 * @property {string} timestamp
 * @property {string} [expires]
 * @property {string} [contentType]
 * @property {Record<string, string>} [attributes]
 * @property {string} [group]
 * @property {number} [priority]
 * @property {{name: string, due: string}} [recurring]
 */

/** Laying out more characters than this would freeze the page. */
const SHOWN_MAX = 100000

/**
 * The reason why a text is not JSON, or an empty string.
 * @param {string} text
 */
export function jsonError(text) {
  try {
    JSON.parse(text)
    return ""
  } catch (error) {
    return /** @type {Error} */ (error).message
  }
}

/**
 * Indents and colours JSON. It works on tokens, because parsing would round large numbers.
 * @param {string} text
 */
function highlight(text) {
  const output = new DocumentFragment()
  const tokens = text.match(/"(?:[^"\\]|\\.)*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s{}[\],:]+/g) ?? []
  let depth = 0
  const newline = (/** @type {number} */ change) => `\n${"  ".repeat(Math.min(depth += change, 20))}`
  tokens.forEach((token, index) => {
    if (token === "{" || token === "[") output.append(token + newline(1))
    else if (token === "}" || token === "]") output.append(newline(-1) + token)
    else if (token === ",") output.append(token + newline(0))
    else if (token === ":") output.append(": ")
    else if (tokens[index + 1] === ":") output.append(h("span", "toned accent", token))
    else output.append(h("span", `toned ${token[0] === '"' ? "good" : "warn"}`, token))
  })
  return output
}

/** @param {Message} message */
function details({ sender, recipient, content, timestamp, expires, contentType, attributes = {}, group, priority,
  recurring }) {
  const isCut = content.length > SHOWN_MAX
  const text = h("pre", { tabindex: "0" },
    isCut || jsonError(content) ? content.slice(0, SHOWN_MAX) : highlight(content))
  const facts = [timestamp, bytes(new Blob([content]).size), contentType, expires && `expires ${time(expires)}`,
    group && `group ${group}`, priority !== undefined && `priority ${priority}`,
    recurring && `recurring ${recurring.name}, due ${time(recurring.due)}`]
  return h("div", "stack tight", text,
    isCut && h("small", "", `Showing the first ${count(SHOWN_MAX)} characters.`),
    h("div", "row optional", ...Object.entries(attributes).map((pair) => badge("neutral", pair.join(": ")))),
    h("div", "row", h("small", "", ...parties(sender, recipient), ` · ${facts.filter(Boolean).join(" · ")}`),
      copyButton(text, content)))
}

/**
 * `bdi` keeps right-to-left names from swapping places.
 * @param {string} sender
 * @param {string} recipient
 */
const parties = (sender, recipient) => [h("bdi", "", sender), h("span", "muted", " → "), h("bdi", "", recipient)]

/** @param {Message} message */
export function messageRow(message, isNew = false) {
  const { id, sender, recipient, content, timestamp } = message
  const row = h("details",
    { class: isNew ? "message arrived" : "message", "data-key": id + timestamp, "data-static": "" },
    h("summary", "", h("small", "", `#${id}`), h("span", "clip", ...parties(sender, recipient)),
      h("code", "clip", content.slice(0, 200)), h("time", { datetime: timestamp }, time(timestamp))))
  row.addEventListener("toggle", () => row.append(details(message)), { once: true })
  return row
}
