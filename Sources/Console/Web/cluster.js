// The Cluster view.
import { request } from "./api.js"
import { chart } from "./chart.js"
import { diagram } from "./diagram.js"
import { h, patch } from "./dom.js"
import { bytes, compact, count, duration, time } from "./format.js"
import { badge, card, empty, stat } from "./widgets.js"

/** @typedef {import("./monitor.js").Monitor} Monitor */
/** @typedef {import("./monitor.js").Status} Status */

export const connecting = () => empty("Connecting…", "Waiting for the node's status.")

/** @param {HTMLElement[]} problems */
export const problemArea = (...problems) =>
  h("section", { class: "stack tight optional", "aria-label": "Problems" }, ...problems)

/** @param {import("./main.js").Context} context */
export function clusterView({ monitor, signal }) {
  monitor.history.latencyView = signal
  const root = h("div", "stack")
  const render = () => patch(root, ...monitor.status
    ? sections(monitor, monitor.status)
    : [connecting()])
  monitor.addEventListener("change", render, { signal })
  render()
  return root
}

/** @param {Monitor} monitor @param {Status} status */
function sections(monitor, status) {
  const { throughput, p50, p99, failovers } = monitor.history.series
  const { id } = status.cluster
  const isPrimary = status.role === "primary"
  const events = monitor.events.map((event) =>
    h("li", { class: `dot ${event.tone}`, "data-key": event.time + event.text },
      h("span", "", event.text), h("time", "end", time(event.time))))
  return [
    h("div", "row", h("h1", "", "Cluster"), ...healthLine(monitor, status),
      id && h("small", { class: "end", title: id }, "ID ", h("code", "", id.slice(0, 8)))),
    problemArea(...problemList(monitor)),
    summary(monitor, status),
    h("div", "split live",
      card("Replication", `As seen by ${isPrimary ? "the primary" : `node ${status.node.id}`}`, diagram(monitor)),
      card("Events", "Since this page opened",
        h("ol", { class: "events", "aria-live": "polite", tabindex: "0" }, ...events))),
    h("div", "halves live",
      chart("Throughput", [{ label: "Log entries per second", tone: "accent", points: throughput }],
        compact, failovers),
      chart("Write latency",
        [{ label: "p50", tone: "good", points: p50 }, { label: "p99", tone: "accent", points: p99 }],
        duration, failovers, isPrimary ? undefined : "Needs a connection to the primary")),
  ]
}

/** @param {Monitor} monitor @param {Status} status */
export function healthLine(monitor, status) {
  return [badge(...health(monitor, status)), h("span", "muted", status.summary)]
}

/** @param {Monitor} monitor @param {Status} status @returns {[import("./widgets.js").Tone, string]} */
function health(monitor, status) {
  if (monitor.isOffline) return ["neutral", "Last known state"]
  if (monitor.isUnavailable) return ["bad", "Unavailable"]
  // A backup can have a problem that the primary does not know.
  const isWarned = [...monitor.reports.values()].some((report) => report.status.health !== "ok")
  if (isWarned || status.problems.length > 0) return ["warn", "Warning"]
  return ["good", status.role === "primary" ? "Healthy" : "Healthy (partial view)"]
}

/** @param {Monitor} monitor @param {Status} status */
function summary({ members }, { leader, term, role, messages, lastId, storage }) {
  const up = members.filter(({ reachable }) => reachable).length
  const unknown = members.filter(({ reachable }) => reachable === null).length
  return h("dl", "card stats live",
    stat("Primary", leader ? `Node ${leader.id}` : "None", `Term ${count(term)}`),
    stat("Members", `${up} of ${members.length}`, unknown ? `Reachable; ${unknown} unknown` : "Reachable"),
    role === "witness"
      ? stat("Messages", "–", "A witness stores none")
      : stat("Messages", count(messages), lastId ? `Latest ID ${lastId}` : "None stored"),
    stat("Log size", bytes(storage.bytes), `${bytes(storage.freeBytes)} free`))
}

/**
 * One notice for each kind of problem, with every node's details.
 * @param {Monitor} monitor
 */
export function problemList(monitor) {
  const all = [...monitor.reports].flatMap(([id, { status }]) => {
    // The other notices are about queues and retention, not about the cluster's health.
    const shown = ["member-distant", "no-fault-tolerance", "old-secret-in-use"]
    const notices = status.notices?.filter(({ name }) => shown.includes(name)) ?? []
    return [...status.problems, ...notices].map((problem) => ({ id, ...problem }))
  })
  return [...new Set(all.map(({ name }) => name))].map((name) => {
    const page = explanation(name)
    const isOutage = name === "no-primary"
    // The page about an outage advises clients. The steps for operators are in the details.
    const remedy = !isOutage && /^\*\*What to do\.\*\* ([^]+)/m.exec(page)?.[1].split("`")
    return h("div", { class: `notice problem ${isOutage ? "bad" : "warn"}`, "data-key": name },
      h("div", "row", h("h2", "", /^# (.+)/.exec(page)?.[1] ?? "Problem"), h("code", "muted", name)),
      ...all.filter((problem) => problem.name === name).map(({ id, detail }) =>
        h("p", "", h("span", "muted", `Node ${id} reports: `), detail)),
      remedy && h("p", "", h("b", "", "What to do: "),
        ...remedy.map((text, index) => index % 2 ? h("code", "", text) : text)))
  })
}

/** @type {Map<string, string>} */
const explanations = new Map()

/**
 * The node's Markdown page about a problem. It is empty until loaded; a failed load is retried.
 * @param {string} name
 */
function explanation(name) {
  if (!explanations.has(name)) {
    explanations.set(name, "")
    request(`/problems/${name}`).then(({ text }) => explanations.set(name, text), () => explanations.delete(name))
  }
  return explanations.get(name) ?? ""
}
