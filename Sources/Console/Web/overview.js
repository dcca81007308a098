// The front page: what needs attention, and how much work is flowing.
import { json } from "./api.js"
import { backlogChart, ratesChart } from "./chart.js"
import { health, problemList } from "./cluster.js"
import { badges, concerns, queueLink } from "./consumer.js"
import { placeholder, queueTable, totalStats } from "./consumers.js"
import { h, patch } from "./dom.js"
import { count, plural } from "./format.js"
import { append } from "./history.js"
import { rejectionRow } from "./hooks.js"
import { LiveView } from "./live.js"
import { may } from "./session.js"
import { badge, card } from "./widgets.js"

/** @typedef {import("./consumer.js").Backlog} Backlog */
/** @typedef {import("./consumer.js").BacklogList} BacklogList */
/** @typedef {import("./hooks.js").HookList} HookList */

/** The most rows of each list. */
const ROWS_MAX = 6

/** @param {import("./main.js").Context} context */
export function overviewView(context) {
  const { monitor, signal } = context
  const [verdict, cluster, body] = [h("span", "row"), h("span", "end"), h("div", "stack live")]
  const problems = h("section", { class: "stack tight optional", "aria-label": "Problems" })
  /** @type {import("./history.js").Point[]} */
  const samples = []

  function showCluster() {
    const [tone, text] = monitor.status ? health(monitor, monitor.status) : []
    patch(cluster, text && h("a", { href: "#cluster", class: `dot ${tone} muted` }, `Cluster: ${text.toLowerCase()}`))
    patch(problems, ...problemList(monitor))
  }

  const view = new LiveView(context, async () => {
    // The queues that need attention come first, and then the busiest others.
    /** @type {[BacklogList, HookList]} */
    const [list, rejecting] = await Promise.all([
      json(`/backlogs?limit=${2 * ROWS_MAX}`, { signal }),
      may("admin") ? json(`/hooks?only=rejecting&limit=${ROWS_MAX}`, { signal }) : { hooks: [] },
    ])
    return () => {
      append(samples, performance.now(), list.complete ? list.totals.backlog : undefined)
      patch(verdict, verdictOf(list), rejecting.hooks.length > 0 && badge("bad", "Hooks reject requests"))
      patch(body, ...sections(list, rejecting, samples))
    }
  }, () => patch(verdict))
  monitor.addEventListener("change", showCluster, { signal })
  showCluster()
  return h("div", "stack", h("div", "row", h("h1", "", "Overview"), verdict, cluster), problems, view.alert, body)
}

/** @param {BacklogList} list */
function verdictOf({ totals: { attention, consumers }, complete }) {
  if (attention) return badge("bad", `${plural(attention, "queue")} ${attention === 1 ? "needs" : "need"} attention`)
  if (!complete) return badge("neutral", "Not all queues are checked yet")
  return consumers > 0 && badge("good", "No queue needs attention")
}

/** @param {BacklogList} list @param {HookList} rejecting @param {import("./history.js").Point[]} samples */
function sections(list, rejecting, samples) {
  const { totals, backlogs, rates } = list
  const urgent = backlogs.filter(({ attention }) => attention.length).slice(0, ROWS_MAX)
  const others = backlogs.filter(({ attention }) => !attention.length).slice(0, ROWS_MAX)
  const rest = totals.attention > urgent.length
    && h("a", { href: "#consumers?only=attention" }, `All ${count(totals.attention)}`)
  const rows = [...rejecting.hooks.map(rejectionRow), ...urgent.map(attentionRow)]
  const attention = rows.length > 0 && card("Needs attention", rest, h("ol", "rows", ...rows))
  if (!totals.consumers) return [attention, h("div", "card", placeholder())]
  // A confined token gets no count.
  const scheduled = totals.scheduled === undefined ? "Scheduled" : plural(totals.scheduled, "scheduled message")
  const links = h("span", "row", h("a", { href: "#scheduled" }, scheduled),
    h("a", { href: "#consumers" }, "All queues"))
  return [
    totalStats(list),
    attention,
    h("div", "halves", ratesChart(rates), backlogChart(samples)),
    others.length > 0 && card(urgent.length ? "Other queues" : "Busiest queues", links, queueTable(others)),
  ]
}

/** @param {Backlog} backlog */
function attentionRow(backlog) {
  const { consumer: { name }, reason } = backlog
  const all = concerns(backlog)
  return h("li", { class: `concern ${all[0].tone}`, "data-key": name },
    h("div", "row", queueLink(name), ...badges(backlog)),
    h("div", "", h("p", "", all.map(({ text }) => text).join(" ")), reason && h("code", "reason", reason)))
}
