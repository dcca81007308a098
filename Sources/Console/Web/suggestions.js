// Suggests the names of recipients in a text field.
import { APIError, json, sleep, withQuery } from "./api.js"
import { h } from "./dom.js"
import { may, prefixFor } from "./session.js"

const NAMES_MAX = 20
/** How long the user must pause before a request is sent, in milliseconds. */
const TYPING_PAUSE = 150

/**
 * Returns the list of suggestions, which must be added to the page.
 * @param {HTMLInputElement} field
 */
export function recipientSuggestions(field) {
  const list = h("datalist", { id: `${field.id}-suggestions` })
  field.setAttribute("list", list.id)
  field.setAttribute("autocomplete", "off")
  let latest = new AbortController()

  async function update() {
    latest.abort()
    latest = new AbortController()
    const { signal } = latest
    await sleep(TYPING_PAUSE)
    if (signal.aborted || !field.isConnected) return
    const names = await namesStartingWith(field.value, signal)
    if (!signal.aborted) list.replaceChildren(...names.map((value) => h("option", { value })))
  }

  field.addEventListener("focus", update)
  field.addEventListener("input", update)
  return list
}

/** @param {string} text @param {AbortSignal} signal @returns {Promise<string[]>} */
async function namesStartingWith(text, signal) {
  const permitted = prefixFor("read")
  if (!may("read") && !permitted) return []
  const prefix = permitted?.startsWith(text) ? permitted : text
  try {
    const path = withQuery("/recipients", { prefix, limit: NAMES_MAX, preview: 1, consistency: "stale" })
    /** @type {{recipients: {name: string}[]}} */
    const { recipients } = await json(path, { signal })
    return recipients.map(({ name }) => name)
  } catch (error) {
    // The field works without suggestions, as it must with an older node, or while the index is rebuilt.
    if (error instanceof APIError) return []
    throw error
  }
}
