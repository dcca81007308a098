// Formats numbers and times for display. Unknown values become a dash.

/** @typedef {number | null | undefined} Value */

const grouped = new Intl.NumberFormat("en")
const rounded = new Intl.NumberFormat("en", { maximumSignificantDigits: 3, notation: "compact" })
const clock = new Intl.DateTimeFormat("en-GB", { timeStyle: "medium" })
const calendar = new Intl.DateTimeFormat("en-GB", { dateStyle: "medium" })

/** @param {Value} value */
export const count = (value) => value == null ? "–" : grouped.format(value)

/** @param {Value} value */
export const compact = (value) => value == null ? "–" : rounded.format(value)

/** @param {number} value @param {string} noun */
export const plural = (value, noun) => `${count(value)} ${noun}${value === 1 ? "" : "s"}`

/** @param {Value} value */
export function bytes(value) {
  if (value == null) return "–"
  const power = Math.min(4, Math.floor(Math.log2(value || 1) / 10))
  return `${Number((value / 1024 ** power).toFixed(1))} ${["B", "KiB", "MiB", "GiB", "TiB"][power]}`
}

/** @param {Value} milliseconds */
export function duration(milliseconds) {
  if (milliseconds == null) return "–"
  for (const [unit, size] of Object.entries({ d: 86400000, h: 3600000, min: 60000 })) {
    if (milliseconds >= 2 * size) return `${Math.floor(milliseconds / size)} ${unit}`
  }
  return milliseconds >= 999.5 ? `${compact(milliseconds / 1000)} s` : `${compact(milliseconds)} ms`
}

/** @param {number} seconds */
export const age = (seconds) => seconds < 1 ? "0 s" : duration(seconds * 1000)

/**
 * Such as "3 min ago" or "in 20 s", by the browser's clock.
 * @param {string} moment
 */
export function relative(moment) {
  const seconds = Math.round((Date.parse(moment) - Date.now()) / 1000)
  return seconds === 0 ? "now" : seconds < 0 ? `${age(-seconds)} ago` : `in ${age(seconds)}`
}

/** @param {Value} milliseconds */
export function offset(milliseconds) {
  if (milliseconds == null) return "–"
  const size = Number(Math.abs(milliseconds).toFixed(2))
  return (size === 0 ? "" : milliseconds < 0 ? "−" : "+") + duration(size)
}

/**
 * The local time, with the date unless it is today.
 * @param {string | number} moment
 */
export function time(moment) {
  const date = new Date(moment)
  const day = calendar.format(date)
  return (day === calendar.format() ? "" : `${day} `) + clock.format(date)
}
