// The Scheduled view: recurring messages, and messages that are not due yet.
import { APIError, json, request, withQuery } from "./api.js"
import { h, patch } from "./dom.js"
import { LiveView, positionAfter } from "./live.js"
import { messageRow, PREVIEW } from "./message.js"
import { loadRecurring } from "./recurring.js"
import { mayAny } from "./session.js"
import { button, confirmAndPerform, empty, when } from "./widgets.js"

/** @typedef {{scheduled: number, due: string, message: import("./message.js").Message}} Scheduled */

const PAGE_SIZE = 20

/** @param {import("./main.js").Context} context */
export function scheduledView(context) {
  const [recurring, scheduled] = [h("div", "live"), h("div", "live")]
  const view = new LiveView(context, async (view) => {
    const lists = await Promise.all([loadRecurring(view), loadScheduled(view)])
    return () => [recurring, scheduled].forEach((part, index) => patch(part, lists[index]))
  })
  const header = h("header", "row", h("h2", "", "Scheduled messages"), view.searchField("recipient", "Recipient"))
  return h("div", "stack", h("h1", "", "Scheduled"), view.alert, recurring,
    h("section", { class: "card", "aria-label": "Scheduled messages" }, header, scheduled))
}

/** @param {LiveView} view */
async function loadScheduled(view) {
  const { query: { after, recipient }, signal } = view
  const path = withQuery("/scheduled", { recipient, after, limit: PAGE_SIZE, preview: PREVIEW })
  /** @type {{scheduled: Scheduled[], next: string, more: boolean}} */
  const page = await json(path, { signal })
  const none = after || page.more ? "Nothing on this page" : "No scheduled messages"
  return h("div", "", h("ol", "attempts", ...page.scheduled.map((entry) => scheduledRow(view, entry))),
    !page.scheduled.length && empty(none, "A message with a delay waits here until it is due."),
    view.pager(positionAfter(page)))
}

/** @param {Scheduled} entry */
const asMessage = ({ scheduled, due, message }) => ({ ...message, id: scheduled, timestamp: due, expires: undefined })

/** @param {LiveView} view @param {Scheduled} entry */
function scheduledRow(view, entry) {
  const { scheduled: id, due } = entry
  const loadWhole = async () => {
    // A preview keeps JSON content as text, so that large numbers stay exact.
    const [found] = (await json(withQuery("/scheduled", { after: id - 1, limit: 1, preview: 65536 }))).scheduled
    if (found?.scheduled !== id) throw new APIError(404, "No longer scheduled", "It was delivered or cancelled.")
    return asMessage(found)
  }
  const cancel = () => confirmAndPerform({
    title: `Cancel scheduled message #${id}?`,
    detail: "It is never delivered. This can't be undone.",
    verb: "Don't deliver",
    refusal: "Keep it",
    tone: "bad",
  }, view.refreshing(async () => {
    await request(`/scheduled/${id}`, { method: "DELETE" })
    return `Scheduled message #${id} cancelled.`
  }))
  return h("li", { class: "beside", "data-key": `${id}` }, messageRow(asMessage(entry), { loadWhole }),
    h("div", "attempt", when(due, "Due "), mayAny("send") && button("Cancel", cancel)))
}
