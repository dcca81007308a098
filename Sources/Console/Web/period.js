// The Period field of the Messages view: a recent period, or a start and an end.
import { h } from "./dom.js"
import { empty, field, input } from "./widgets.js"

const PERIODS = { "": "All time", "10m": "Last 10 minutes", "1h": "Last hour", "1d": "Last day", "7d": "Last 7 days" }
const RANGE = "range"
/** @type {Record<string, number>} */
const MILLISECONDS = { d: 86400000, h: 3600000, m: 60000, s: 1000, ms: 1 }

/** @param {string} bound A time or a duration. */
const isTime = (bound) => bound.includes("-") && !Number.isNaN(Date.parse(bound))

/** @param {string} duration Such as "1h30m". */
const milliseconds = (duration) => [...duration.matchAll(/([\d.]+)(ms|[dhms])/g)]
  .reduce((sum, [, number, unit]) => sum + Number(number) * MILLISECONDS[unit], 0)

/**
 * Explains a period that can't have any messages. Null for any other.
 * @param {import("./tail.js").Filter} filter
 */
export function emptyPeriod({ since, until }) {
  const now = Date.now()
  const [start, end] = [since, until].map((bound) => isTime(bound) ? Date.parse(bound) : now - milliseconds(bound))
  if (!since || !until || start < end) return null
  return empty("The period is empty", start > end ? "Its start is after its end."
    : "It starts and ends at the same time. For a whole day, end it at 00:00 of the next day.")
}

/**
 * The field shows local time, and the URL has UTC. A duration from a URL stays text.
 * @param {string} id
 * @param {string} bound
 */
function boundInput(id, bound) {
  if (bound && !isTime(bound)) return input({ id, value: bound })
  const local = bound && new Date(Date.parse(bound) - new Date(bound).getTimezoneOffset() * 60000).toISOString()
  const value = local.replace(/(:00)?\.000Z|Z/, "")
  return input({ id, type: "datetime-local", step: "any", max: "9999-12-31T23:59", value })
}

/** @param {HTMLInputElement} control */
const readBound = ({ type, value }) => value && type === "datetime-local" ? new Date(value).toISOString() : value

/** @param {import("./tail.js").Filter} filter */
export function periodFields({ since, until }) {
  const isRange = !!until || !(since in PERIODS)
  const choice = h("select", { id: "period" }, ...Object.entries({ ...PERIODS, [RANGE]: "Custom" })
    .map(([value, label]) => h("option", { value, selected: value === (isRange ? RANGE : since) }, label)))
  const [start, end] = [boundInput("since", isRange ? since : ""), boundInput("until", until)]
  const range = h("div", "row range optional")
  // A hidden field with half a date would keep the form from submitting.
  const showRange = () =>
    range.replaceChildren(...choice.value === RANGE ? [field("Start", start), field("End", end)] : [])
  choice.onchange = showRange
  showRange()
  const read = () =>
    choice.value === RANGE ? { since: readBound(start), until: readBound(end) } : { since: choice.value }
  return { fields: [field("Period", choice), range], read }
}
