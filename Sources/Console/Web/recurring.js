// The list of recurring messages, and their commands.
import { json, request, withQuery } from "./api.js"
import { readable } from "./content.js"
import { h } from "./dom.js"
import { positionAfter } from "./live.js"
import { parties, PREVIEW } from "./message.js"
import { mayAny } from "./session.js"
import { badge, button, card, confirmAndPerform, empty, excerpt, perform, when } from "./widgets.js"

/**
 * @typedef {import("./live.js").LiveView} LiveView
 * @typedef {{name: string, cron?: string, timeZone?: string, every?: string, paused: boolean, state: string,
 *   next: string[], last: string | null, message: import("./message.js").Message}} Recurring
 */

const PAGE_SIZE = 10

/** @type {Record<string, string | undefined>} */
const OBSTACLES = {
  revoked: "Token revoked",
  "recipient-full": "Recipient full",
  "disk-full": "Disk full",
  "zone-missing": "Time zone missing",
}

/** @param {LiveView} view */
export async function loadRecurring(view) {
  const query = { after: view.query.afterName, limit: PAGE_SIZE, preview: PREVIEW }
  /** @type {{recurring: Recurring[], next: string, more: boolean}} */
  const page = await json(withQuery("/recurring", query), { signal: view.signal })
  return card("Recurring messages", "", h("ol", "rows", ...page.recurring.map((entry) => recurringRow(view, entry))),
    !page.recurring.length && empty("No recurring messages", "Create one with tandem recurring set."),
    view.pager(positionAfter(page), "afterName"))
}

/** @param {LiveView} view @param {Recurring} recurring */
function recurringRow(view, recurring) {
  const { name, cron, timeZone, every, paused, state, next: [next], last, message } = recurring
  const isStuck = !paused && state !== "active"
  return h("li", { class: "entry", "data-key": name },
    h("div", "",
      h("div", "row", h("strong", "", name), paused && badge("warn", "Paused"),
        isStuck && badge("bad", OBSTACLES[state] ?? state)),
      h("small", "", ...cron ? [h("code", "", cron), ` in ${timeZone}`] : [`Every ${every}`])),
    h("div", "", h("p", "clip", ...parties(message.sender, message.recipient)),
      excerpt("clip block muted", readable(message))),
    h("div", "", next && !paused && h("p", "", when(next, "Due ")),
      h("p", "", last ? when(last, "Last sent ") : h("small", "", "Not sent yet"))),
    h("div", "row", ...mayAny("send") ? commands(view, recurring) : []))
}

/** @param {LiveView} view @param {Recurring} recurring */
function commands(view, { name, paused, state }) {
  const path = `/recurring/${encodeURIComponent(name)}`
  const togglePause = () => perform(view.refreshing(async () => {
    await request(path, { method: "PATCH", body: JSON.stringify({ paused: !paused }) })
    return paused ? "Recurring message resumed." : "Recurring message paused."
  }))
  const run = () => confirmAndPerform({
    title: `Run ${name} now?`,
    detail: "Its message is sent once. The timetable stays as it is.",
    verb: "Run now",
  }, view.refreshing(async () => {
    const { id } = await json(`${path}/run`, { body: "{}" })
    return `Sent as #${id}.`
  }))
  const takeOver = () => confirmAndPerform({
    title: `Take over ${name}?`,
    detail: "Its creator's token is revoked. It is sent again, and belongs to your token.",
    verb: "Take over",
  }, view.refreshing(async () => {
    // Send the text back, because parsing would round large numbers in the content.
    await request(path, { method: "PUT", body: (await request(path)).text, headers: { "If-Match": "*" } })
    return "Recurring message resumed."
  }))
  const remove = () => confirmAndPerform({
    title: `Remove ${name}?`,
    detail: "It is not sent again. The messages that it has already sent stay.",
    verb: "Remove",
    tone: "bad",
  }, view.refreshing(async () => {
    await request(path, { method: "DELETE" })
    return "Recurring message removed."
  }))
  const controls = state === "revoked" ? [button("Take over", takeOver)]
    : [button("Run now", run), button(paused ? "Resume" : "Pause", togglePause)]
  return [...controls, button("Remove", remove, "small danger")]
}
