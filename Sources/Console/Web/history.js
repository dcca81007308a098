// Derives throughput and latency over time from the nodes' cumulative counters.
import { request } from "./api.js"

/** @typedef {{time: number, value: number | undefined}} Point */
/** @typedef {{bound: number, count: number}} Bucket A cumulative histogram bucket, with its bound in milliseconds. */

export const SPAN_MAX = 300000

/**
 * Estimates a quantile like Prometheus's `histogram_quantile`.
 * @param {Bucket[]} buckets
 * @param {number} fraction
 */
export function quantile(buckets, fraction) {
  const rank = fraction * (buckets[buckets.length - 1]?.count ?? 0)
  if (rank <= 0 || buckets.some(({ count }) => count < 0)) return undefined
  const index = buckets.findIndex(({ count }) => count >= rank)
  const [lower, upper] = [buckets[index - 1] ?? { bound: 0, count: 0 }, buckets[index]]
  if (!Number.isFinite(upper.bound)) return lower.bound
  return lower.bound + (upper.bound - lower.bound) * (rank - lower.count) / (upper.count - lower.count)
}

/** @param {Point[]} points @param {number} time @param {number | undefined} value */
export function append(points, time, value) {
  points.push({ time, value })
  while (points[0].time < time - SPAN_MAX) points.shift()
}

export class History {
  constructor() {
    /** @type {Record<"throughput" | "p50" | "p99" | "failovers", Point[]>} */
    this.series = { throughput: [], p50: [], p99: [], failovers: [] }
    /** @type {import("./monitor.js").Report | undefined} */
    this.previous = undefined
    /** @type {{node: string | undefined, buckets: Bucket[]} | undefined} */
    this.histogram = undefined
    /** @type {AbortSignal | undefined} Of the view that shows the latency. With many queues, a scrape is large. */
    this.latencyView = undefined
  }

  /** @param {import("./monitor.js").Report} report */
  sample(report) {
    const { previous, series } = this
    const { time, status } = report
    if (previous && time <= previous.time) return
    this.previous = report
    if (this.latencyView?.aborted !== false) this.histogram = undefined
    else if (status.role === "primary") this.sampleLatency(report)
    if (!previous) return
    const entries = status.commitIndex - previous.status.commitIndex
    // A restarted node learns its commit index only from a primary, which would look like a burst of writes.
    const isComparable = entries === 0 || entries > 0 && previous.status.leader
    append(series.throughput, time, isComparable ? entries * 1000 / (time - previous.time) : undefined)
    if (status.leader && status.leader.id !== previous.status.leader?.id) append(series.failovers, time, undefined)
  }

  /** @param {import("./monitor.js").Report} report */
  async sampleLatency({ url, time }) {
    // A failed scrape shows as a gap in the chart.
    const { text } = await request("/metrics", { node: url, timeout: 3000 }).catch(() => ({ text: "" }))
    if (!/^tandem_primary 1/m.test(text) || time !== this.previous?.time) return
    const node = /^tandem_node_info.*/m.exec(text)?.[0]
    const buckets = [...text.matchAll(/^tandem_commit_duration_seconds_bucket\{le="(.+)"\} (\d+)/gm)]
      .map(([, bound, count]) => ({ bound: Number(bound) * 1000, count: Number(count) }))
    const before = this.histogram
    this.histogram = { node, buckets }
    if (!before || before.node !== node) return
    const recent = buckets.map(({ bound, count }, index) => ({ bound, count: count - before.buckets[index].count }))
    append(this.series.p50, time, quantile(recent, 0.5))
    append(this.series.p99, time, quantile(recent, 0.99))
  }
}
