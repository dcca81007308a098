// A message's content as a person reads it, and the places in it that a search has matched.
import { h } from "./dom.js"
import { startsLikeJSON } from "./widgets.js"

/** @typedef {{content: string, contentType?: string, contentBytes?: number}} Content */

const JSON_ESCAPE = /(?:\\u[dD][89abAB][\da-fA-F]{2})?\\u[\da-fA-F]{4}|\\["\\/bfnrt]/g
/** The spaces that compact JSON lacks, but that a person types. */
const JSON_SPACES = /(?<=":) +|(?<=,) +(?=")/g
/** Without its escape, such a character would be invisible, or would change the JSON around it. */
const NEEDS_ESCAPE = /["\\\p{Control}\p{Surrogate}\p{Bidi_Control}]/u
/** How many characters a row shows before a match that is far from the start. */
const LEAD = 12
const EXCERPT_MAX = 200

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
 * Whether a node searches the content as JSON, even if it is not valid.
 * @param {Content} message
 */
const resemblesJSON = ({ content, contentType }) => contentType === "application/json" || /^\s*[{[]/.test(content)

/** @param {Content} message */
function isJSON(message) {
  if (message.contentType === "application/json") return true
  const isPreview = message.contentBytes !== undefined
  return isPreview ? startsLikeJSON(message.content) : resemblesJSON(message) && !jsonError(message.content)
}

/** @param {string} escape @returns {string} */
const decode = (escape) => JSON.parse(`"${escape}"`)

/**
 * Decodes the escapes of JSON, and nothing else: parsing would round large numbers.
 * @param {string} text
 */
const decodeEscapes = (text) =>
  text.replace(JSON_ESCAPE, (escape) => NEEDS_ESCAPE.test(decode(escape)) ? escape : decode(escape))

/** @param {Content} message */
export const readable = (message) => isJSON(message) ? decodeEscapes(message.content) : message.content

/** @param {string} text */
const numericEscapes = (text) =>
  text.replace(/[^]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`)

/**
 * The pattern for a text as it is. Like a node, it ignores a combining dot after an i.
 * @param {string} text
 */
const literalPattern = (text) => numericEscapes(text).replace(/\\u0(069|049|130)(\\u0307)*/g, "[iİ]\\u0307*")

/**
 * The pattern for a text in which JSON may have escaped any character.
 * @param {string} text
 */
function escapedPattern(text) {
  return text.replace(/[^]/gu, (character) => {
    const spellings = [JSON.stringify(character).slice(1, -1), numericEscapes(character)]
    // Spellings that start alike would make the match take exponential time.
    if (character !== "\\") spellings.push(character)
    return `(?:${[...new Set(spellings)].map(literalPattern).join("|")})`
  })
}

/** Readable content, with the matches of a search. A match that only the node finds stays unmarked. */
export class MarkedText {
  /** @param {Content} message @param {string} searchText */
  constructor(message, searchText = "") {
    this.text = readable(message)
    /** For each index of `text`, 1 if it is part of a match. */
    this.marks = new Uint8Array(this.text.length)
    if (!searchText) return
    this.mark(literalPattern(searchText))
    if (!resemblesJSON(message)) return
    for (const wanted of new Set([searchText, searchText.replace(JSON_SPACES, "")])) {
      this.mark(escapedPattern(wanted))
      this.mark(literalPattern(decodeEscapes(wanted)))
    }
  }

  /** @param {string} pattern */
  mark(pattern) {
    for (const { 0: match, index = 0 } of this.text.matchAll(new RegExp(pattern, "giu"))) {
      this.marks.fill(1, index, index + match.length)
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
    const lead = [...this.text.slice(first - 2 * LEAD, first)].slice(-LEAD).join("")
    return ["…", lead, this.slice(first, first + EXCERPT_MAX)]
  }
}
