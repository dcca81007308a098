// A line chart of the last minutes.
import { h, svg } from "./dom.js"
import { compact, duration } from "./format.js"
import { SPAN_MAX } from "./history.js"
import { card } from "./widgets.js"

/** @typedef {import("./history.js").Point} Point */
/** @typedef {{label: string, tone: import("./widgets.js").Tone, points: Point[]}} Line */

/** @typedef {{stepSeconds: number, leased: number[], acknowledged: number[], failed: number[]}} Rates */

/** Samples that are further apart than this many milliseconds are not connected. */
const GAP = 6000

/**
 * The next round number whose half is also round.
 * @param {number} value
 */
function roundUp(value) {
  const unit = 10 ** Math.floor(Math.log10(value))
  return unit * ([1, 2, 3, 4, 6, 8].find((step) => step * unit >= value) ?? 10)
}

/**
 * Splits a line at missing samples.
 * @param {Point[]} points
 */
function segments(points) {
  /** @type {Point[][]} */
  const result = []
  points.forEach((point, index) => {
    if (point.value === undefined) return
    const previous = points[index - 1]
    if (previous?.value === undefined || point.time - previous.time > GAP) result.push([])
    result[result.length - 1].push(point)
  })
  return result
}

/**
 * @param {string} title
 * @param {Line[]} lines
 * @param {(value: number | undefined) => string} format
 * @param {Point[]} [markers]
 * @param {string} [note] Replaces the legend.
 */
export function chart(title, lines, format, markers = [], note) {
  const now = performance.now()
  const start = lines[0].points[0]?.time ?? now
  const span = [30000, 60000, 120000].find((limit) => now - start < limit + GAP) ?? SPAN_MAX
  const visible = (/** @type {Point[]} */ points) => points.filter(({ time }) => time >= now - span)
  const top = roundUp(Math.max(2, ...lines.flatMap(({ points }) => visible(points).map(({ value }) => value ?? 0))))
  const x = (/** @type {Point} */ { time }) => (100 - 100 * (now - time) / span).toFixed(2)
  const y = (/** @type {Point} */ { value = 0 }) => (100 - 100 * value / top).toFixed(2)
  const paths = lines.flatMap(({ tone, points }) => segments(visible(points)).flatMap((segment) => {
    // "h0" draws a single sample as a dot.
    const d = `M${segment.map((point) => `${x(point)},${y(point)}`).join(" ")}h0`
    return [svg("path", { class: `area ${tone}`, d: `${d}V100H${x(segment[0])}z` }), svg("path", { class: tone, d })]
  }))
  const legend = lines.map(({ label, tone, points }) => {
    const latest = points.filter(({ time, value }) => now - time < GAP && value !== undefined).pop()
    return h("span", `dot ${tone}`, `${label} `, h("strong", "toned", format(latest?.value)))
  })
  return card(title, note ?? h("span", "row", ...legend), h("div", { class: "chart", "aria-hidden": "true" },
    h("div", "axis y", ...[format(top), format(top / 2), "0"].map((label) => h("small", "", label))),
    svg("svg", {},
      svg("svg", { viewBox: "0 0 100 100", preserveAspectRatio: "none" },
        svg("path", { class: "grid", d: "M0,0H100M0,50H100M0,100H100" }), ...paths,
        ...visible(markers).map((marker) => svg("path", { class: "marker", d: `M${x(marker)},0V100` }))),
      ...visible(markers).slice(-1).map((marker) =>
        svg("text", { x: `${Math.min(92, Math.max(12, Number(x(marker))))}%`, y: "-6" }, "New primary"))),
    h("div", "axis x", h("small", "", `${duration(span)} ago`), h("small", "", "now"))))
}

/** @param {Rates} rates */
export function ratesChart({ stepSeconds, leased, acknowledged, failed }) {
  const now = performance.now()
  const points = (/** @type {number[]} */ counts) => counts.map((count, index) =>
    ({ time: now - (counts.length - 1 - index) * stepSeconds * 1000, value: count / stepSeconds }))
  return chart("Jobs per second", [
    { label: "Leased", tone: "accent", points: points(leased) },
    { label: "Done", tone: "good", points: points(acknowledged) },
    { label: "Failed", tone: "bad", points: points(failed) },
  ], compact)
}

/** @param {Point[]} points */
export const backlogChart = (points) => chart("Backlog", [{ label: "Messages", tone: "warn", points }], compact)
