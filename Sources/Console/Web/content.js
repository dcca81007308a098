// A message's content as a person reads it, and the places in it that a search has matched.
import { h } from "./dom.js"
import { startsLikeJSON } from "./widgets.js"

/** @typedef {{content: string, contentType?: string, contentBytes?: number}} Content */

const JSON_ESCAPE = /(?:\\u[dD][89abAB][\da-fA-F]{2})?\\u[\da-fA-F]{4}|\\["\\/bfnrt]/g
/** The spaces that compact JSON lacks, but that a person types. */
const JSON_SPACES = /(?<=":) +|(?<=,) +(?=")/g
/** Without its escape, such a character would be invisible, or would change the JSON around it. */
const NEEDS_ESCAPE = /["\\\p{Control}\p{Surrogate}\p{Bidi_Control}]/u
/** A run of ASCII, or one character with those that combine with it, such as accents and Korean vowels. */
const PIECE = /[\0-\x7f]+(?![\p{M}\u1160-\u11ff\uff9e\uff9f])|[^][\p{M}\u1160-\u11ff\uff9e\uff9f]{0,30}/gu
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

/**
 * A piece as a node compares it. JavaScript has no case folding, but a round trip through upper case comes close.
 * @param {string} piece
 */
const fold = (piece) => piece.normalize("NFKC").toLowerCase().toUpperCase().toLowerCase().normalize("NFKC")
  .replace(/i\u0307+/g, "i").replace(/[‘-‛]/g, "'").replace(/[“-‟]/g, '"')

/**
 * The pieces of a text, each with its folded form.
 * @param {string} text
 */
function foldedPieces(text) {
  const pieces = text.match(PIECE) ?? []
  const forms = new Map([...new Set(pieces)].map((piece) => [piece, fold(piece)]))
  return { pieces, folded: pieces.map((piece) => forms.get(piece) ?? piece) }
}

/** Readable content, with the matches of a search. A match that only the node finds stays unmarked. */
export class MarkedText {
  /** @param {Content} message @param {string} searchText */
  constructor(message, searchText = "") {
    this.text = readable(message)
    /** For each index of `text`, 1 if it is part of a match. */
    this.marks = new Uint8Array(this.text.length)
    if (!searchText) return
    const asJSON = resemblesJSON(message) ? [...new Set([searchText, searchText.replace(JSON_SPACES, "")])] : []
    this.markFolded([searchText, ...asJSON.map(decodeEscapes)])
    for (const wanted of asJSON) this.mark(escapedPattern(wanted))
  }

  /** @param {string[]} searchTexts */
  markFolded(searchTexts) {
    const { pieces, folded } = foldedPieces(this.text)
    const text = folded.join("")
    const found = new Uint8Array(text.length)
    for (const searchText of new Set(searchTexts)) {
      const wanted = foldedPieces(searchText).folded.join("")
      for (let index = text.indexOf(wanted); index >= 0; index = text.indexOf(wanted, index + wanted.length)) {
        found.fill(1, index, index + wanted.length)
      }
    }
    let [start, foldedStart] = [0, 0]
    pieces.forEach((piece, index) => {
      const marks = found.subarray(foldedStart, foldedStart += folded[index].length)
      // A piece whose length has changed is marked as a whole.
      if (marks.length === piece.length) this.marks.set(marks, start)
      else if (marks.includes(1)) this.marks.fill(1, start, start + piece.length)
      start += piece.length
    })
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
