// A message's content as a person reads it, and the places in it that a search has matched.
import { h } from "./dom.js"

/** @typedef {{content: string, contentType?: string}} Content */

const JSON_ESCAPE = /\\u[dD][89abAB]\w\w\\u[dD][c-fC-F]\w\w|\\u\w{4}|\\["\\/bfnrt]/g
const JSON_CHARACTER = new RegExp(`${JSON_ESCAPE.source}|[^]`, "gu")
/** Without its escape, such a character would be invisible, or would change the JSON around it. */
const NEEDS_ESCAPE = /["\\\p{Control}\p{Surrogate}\p{Bidi_Control}]/u
/** How many characters a row shows before a match that is far from the start. */
const LEAD = 12
const EXCERPT_MAX = 200

/** @param {Content} message */
const isJSON = (message) => message.contentType === "application/json"

/** @param {string} escape @returns {string} */
const decode = (escape) => JSON.parse(`"${escape}"`)

/**
 * Decodes the escapes of JSON content, and nothing else: parsing would round large numbers. Other content stays as it
 * is even if it looks like JSON, because a search does not decode it either.
 * @param {Content} message
 */
export function readable(message) {
  if (!isJSON(message)) return message.content
  return message.content.replace(JSON_ESCAPE, (escape) => NEEDS_ESCAPE.test(decode(escape)) ? escape : decode(escape))
}

/** Readable content, with the matches of a search. */
export class MarkedText {
  /** @param {Content} message @param {string} searchText */
  constructor(message, searchText = "") {
    this.text = readable(message)
    /** For each index of `text`, 1 if it is part of a match. */
    this.marks = new Uint8Array(this.text.length)
    if (searchText) this.markMatches(searchText, isJSON(message))
  }

  /**
   * Like a node, it lower-cases each character on its own. That can change the length, as decoding an escape does.
   * @param {string} searchText
   * @param {boolean} hasEscapes
   */
  markMatches(searchText, hasEscapes) {
    const wanted = [...searchText].map((character) => character.toLowerCase()).join("")
    let lowered = ""
    /** For each index of `lowered`, where its character starts and ends in `text`. */
    const [starts, ends] = /** @type {number[][]} */ ([[], []])
    for (const { 0: written, index = 0 } of this.text.matchAll(hasEscapes ? JSON_CHARACTER : /[^]/gu)) {
      const isEscape = written.length > 1 && written[0] === "\\"
      lowered += (isEscape ? decode(written) : written).toLowerCase()
      while (starts.length < lowered.length) {
        starts.push(index)
        ends.push(index + written.length)
      }
    }
    for (let at = lowered.indexOf(wanted); at >= 0; at = lowered.indexOf(wanted, at + wanted.length)) {
      this.marks.fill(1, starts[at], ends[at + wanted.length - 1])
    }
  }

  /** A part of the text, with each match in a `mark`. */
  slice(start = 0, end = this.text.length) {
    const marks = this.marks.subarray(0, end)
    const parts = new DocumentFragment()
    while (start < marks.length) {
      const change = marks.indexOf(1 - marks[start], start)
      const partEnd = change < 0 ? marks.length : change
      const part = this.text.slice(start, partEnd)
      parts.append(marks[start] ? h("mark", "", part) : part)
      start = partEnd
    }
    return parts
  }

  /** One line that includes the first match. */
  excerpt() {
    const first = this.marks.indexOf(1)
    if (first <= 2 * LEAD) return [this.slice(0, EXCERPT_MAX)]
    const lead = [...this.text.slice(0, first)].slice(-LEAD).join("")
    return ["…", lead, this.slice(first, first + EXCERPT_MAX)]
  }
}
