// One message, as a row that expands to its full content.
import { json, request } from "./api.js"
import { jsonError, MarkedText } from "./content.js"
import { h, patch } from "./dom.js"
import { bytes, count, time } from "./format.js"
import { mayAny } from "./session.js"
import { badge, button, confirmAndPerform, copyButton, directionOf, failure } from "./widgets.js"

/**
 * @typedef {object} Message
 * @property {number} id
 * @property {string} sender
 * @property {string} recipient
 * @property {string} content
 * @property {number} [contentBytes] The size of the whole content, if `content` is only its start.
 * @property {string} timestamp
 * @property {string} [group]
 * @property {number} [priority]
 * @property {{consumer: string, attempts: number, reason?: string}} [dead]
 * @property {string} [expires]
 * @property {string} [contentType]
 * @property {Record<string, string>} [attributes]
 * @property {{name: string, due: string}} [recurring]
 */

/**
 * @typedef {object} RowOptions
 * @property {boolean} [isNew]
 * @property {string} [searchText] The row highlights its matches.
 * @property {() => Promise<Message>} [loadWhole] The default reads the message with this ID.
 * @property {() => unknown} [afterDelete] Makes the row offer to delete the message.
 * @property {(message: Message) => Promise<HTMLElement[]>} [loadStates] Called each time the row opens.
 */

/** How many bytes of each message a list loads. */
export const PREVIEW = 200

/** Laying out more characters than this would freeze the page. */
const SHOWN_MAX = 100000

/**
 * Indents and colours JSON. It works on tokens, because parsing would round large numbers.
 * @param {MarkedText} content
 */
function highlight(content) {
  const output = new DocumentFragment()
  const tokens = [...content.text.matchAll(/"(?:[^"\\]|\\.)*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s{}[\],:]+/g)]
  let depth = 0
  const newline = (/** @type {number} */ change) => `\n${"  ".repeat(Math.min(depth += change, 20))}`
  tokens.forEach(({ 0: token, index: start = 0 }, index) => {
    const parts = content.slice(start, start + token.length)
    if (token === "{" || token === "[") output.append(parts, newline(1))
    else if (token === "}" || token === "]") output.append(newline(-1), parts)
    else if (token === ",") output.append(parts, newline(0))
    else if (token === ":") output.append(parts, " ")
    else if (tokens[index + 1]?.[0] === ":") output.append(h("span", "toned accent", parts))
    else output.append(h("span", `toned ${token[0] === '"' ? "good" : "warn"}`, parts))
  })
  output.normalize()
  return output
}

/** @param {Message} message @param {RowOptions} options */
function details(message, { afterDelete, searchText }) {
  const { id, sender, recipient, content, contentBytes, timestamp, expires, contentType, group, priority } = message
  const shown = new MarkedText(message, searchText)
  const { length } = shown.text
  const start = Math.max(0, Math.min(shown.marks.indexOf(1) - SHOWN_MAX / 2, length - SHOWN_MAX))
  const end = Math.min(start + SHOWN_MAX, length)
  const isCut = length > SHOWN_MAX || contentBytes !== undefined
  const text = h("pre", { tabindex: "0", dir: directionOf(shown.text) },
    isCut || jsonError(content) ? shown.slice(start, end) : highlight(shown))
  const extent = start ? `characters ${count(start + 1)} to ${count(end)}` : `the first ${count(end)} characters`
  const facts = [timestamp, bytes(contentBytes ?? new Blob([content]).size), contentType, group && `group ${group}`,
    priority !== undefined && `priority ${priority}`, expires && `expires ${time(expires)}`,
    message.recurring && `recurring ${message.recurring.name}, due ${time(message.recurring.due)}`]
  const attributes = Object.entries(message.attributes ?? {})
  return [
    text,
    isCut && h("small", "", `Showing ${extent}.`),
    h("div", "row optional", ...attributes.map((pair) => badge("neutral", pair.join(": ")))),
    h("div", "row", h("small", "", ...parties(sender, recipient), ` · ${facts.filter(Boolean).join(" · ")}`),
      afterDelete && mayAny("send") && button("Delete", () => confirmDelete(id, afterDelete), "small danger"),
      copyButton(text, content)),
  ]
}

/**
 * Scrolls only the content. `scrollIntoView` would also move the page.
 * @param {HTMLElement} body
 */
function revealMatch(body) {
  const [text, mark] = [body.querySelector("pre"), body.querySelector("mark")]
  if (text && mark) text.scrollTop = mark.offsetTop - text.offsetTop - text.clientHeight / 2
}

/** @param {number} id @param {() => unknown} afterDelete */
function confirmDelete(id, afterDelete) {
  confirmAndPerform({
    title: `Delete message #${id}?`,
    detail: "Every queue and every reader loses the message. This can't be undone.",
    verb: "Delete",
    tone: "bad",
  }, async () => {
    await request(`/messages/${id}`, { method: "DELETE" })
    await afterDelete()
    return `Message #${id} deleted.`
  })
}

/**
 * `bdi` keeps right-to-left names from swapping places.
 * @param {string} sender
 * @param {string} recipient
 */
export const parties = (sender, recipient) =>
  [h("bdi", "", sender), h("span", "muted", " → "), h("bdi", "", recipient)]

/** @param {Message} message @param {RowOptions} options */
export function messageRow(message, { isNew, loadWhole, loadStates, afterDelete, searchText } = {}) {
  const { id, sender, recipient, content, timestamp, group, priority } = message
  const row = h("details",
    { class: isNew ? "message arrived" : "message", "data-key": id + timestamp, "data-static": "" },
    h("summary", "", h("small", "", `#${id}`), h("span", "parties clip", ...parties(sender, recipient)),
      h("span", "preview clip", priority !== undefined && badge("accent", `Priority ${priority}`),
        group && badge("neutral", group),
        h("code", { class: "clip", dir: directionOf(content) }, ...new MarkedText(message, searchText).excerpt())),
      h("time", { datetime: timestamp }, time(timestamp))))
  const body = h("div", "stack tight")
  const states = h("div", "stack tight optional")
  row.append(body, states)
  row.addEventListener("toggle", async () => {
    if (row.open && loadStates) patch(states, ...await loadStates(message))
  })
  row.addEventListener("toggle", async () => {
    // Opening the row again retries a failed load.
    if (!row.open || body.querySelector("pre")) return
    try {
      const whole = message.contentBytes === undefined ? message : await (loadWhole?.() ?? json(`/messages/${id}`))
      patch(body, ...details(whole, { afterDelete, searchText }))
      revealMatch(body)
    } catch (error) {
      patch(body, failure(error))
    }
  })
  return row
}
