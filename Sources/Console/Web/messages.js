// The Messages view.
import { poll, sleep, withQuery } from "./api.js"
import { problemArea, problemList } from "./cluster.js"
import { h, patch } from "./dom.js"
import { loadStates } from "./job-states.js"
import { messageRow } from "./message.js"
import { emptyPeriod, periodFields } from "./period.js"
import { Search } from "./search.js"
import { sendForm } from "./send.js"
import { mayAny, namesFor } from "./session.js"
import { recipientSuggestions } from "./suggestions.js"
import { Tail } from "./tail.js"
import { alertArea, badge, button, card, empty, failure, field, input } from "./widgets.js"

/** @typedef {import("./main.js").Context} Context */
/** @typedef {import("./tail.js").Filter} Filter */

const NO_FILTER = { sender: "", recipient: "", since: "", until: "", before: "", contains: "" }

/** @param {Context} context */
export function messagesView(context) {
  const { query, monitor, signal } = context
  const filter = { ...NO_FILTER, ...query }
  if (!filter.sender && !filter.recipient) {
    filter.recipient = namesFor("read")[0] ?? ""
    if (!mayAny("read")) filter.sender = namesFor("sent")[0] ?? ""
  }
  const list = mayAny("read") || mayAny("sent") ? filteredList(filter, context)
    : h("div", "card", empty("This token cannot read messages", "Reading needs a read, receive or sent scope."))
  const form = mayAny("send") && sendForm()
  const outage = problemArea()
  const showOutage = () => patch(outage, ...monitor.isUnavailable ? problemList(monitor) : [])
  monitor.addEventListener("change", showOutage, { signal })
  showOutage()
  return h("div", "stack",
    h("div", "row", h("h1", "", "Messages"),
      form && button("New message", () => form.querySelector("input")?.focus(), "end compose-link")),
    outage,
    h("div", form ? "split start" : "", list, form && card("Send a message", "", form)))
}

/**
 * The list of the front page.
 * @param {number} rowsMax
 * @param {Context} context
 */
export function latestMessages(rowsMax, context) {
  return messageList(NO_FILTER, context, { rowsMax, offersSend: mayAny("send") })
}

/** @param {Filter} filter @param {Context} context */
function filteredList(filter, context) {
  const form = filterForm(filter)
  return filter.contains ? new Search(filter, context.signal, form).element : messageList(filter, context, { form })
}

/** @param {Filter} filter */
function filterForm(filter) {
  const contains = input({ id: "search", type: "search", value: filter.contains, placeholder: "Any text" })
  const sender = input({ id: "sender", value: filter.sender, placeholder: "Anyone" })
  const recipient = input({ id: "recipient", value: filter.recipient, placeholder: "Anyone" })
  const period = periodFields(filter)
  const verb = () => contains.value.trim() ? "Search" : "Filter"
  const submit = h("button", { id: "filter" }, verb())
  const onsubmit = (/** @type {Event} */ event) => {
    event.preventDefault()
    const previous = location.hash
    location.hash = withQuery("messages",
      { contains: contains.value.trim(), sender: sender.value, recipient: recipient.value, ...period.read() })
    // These results are not live, so submitting the same form repeats the request.
    const isRepeated = (filter.contains || filter.until) && location.hash === previous
    if (isRepeated) dispatchEvent(new HashChangeEvent("hashchange"))
  }
  contains.oninput = (event) => {
    submit.textContent = verb()
    if (filter.contains && !contains.value) onsubmit(event)
  }
  return h("form", { class: "row filters", role: "search", onsubmit }, field("Search", contains),
    field("Sender", sender), field("Recipient", recipient), recipientSuggestions(recipient), ...period.fields, submit)
}

/**
 * @param {Filter} filter
 * @param {Context} context
 * @param {{form?: HTMLElement, rowsMax?: number, offersSend?: boolean}} options
 */
function messageList(filter, { monitor, signal }, { form, rowsMax, offersSend }) {
  const tail = new Tail(filter, signal)
  const [controls, alert, rows] = [h("span", "row"), alertArea(), h("div")]
  const hasEnd = !!(filter.before || filter.until)
  let [isPaused, isLoaded] = [false, false]

  function stateBadge() {
    if (isPaused) return badge("neutral", "Paused")
    if (alert.firstChild || monitor.isOffline) return badge("warn", "Retrying")
    // The list's stale reads succeed without a primary.
    if (monitor.isUnavailable) return badge("bad", "Unavailable")
    return isLoaded && badge("good", "Live")
  }

  const newest = withQuery("#messages", { ...filter, before: "" })
  const renderControls = () => hasEnd
    ? patch(controls, filter.before && h("a", { href: newest }, "Back to the newest"))
    : patch(controls, stateBadge(), button(isPaused ? "Resume" : "Pause", () => setPaused(!isPaused)))

  function renderRows() {
    const messages = tail.messages.slice(0, rowsMax)
    const hasOlder = tail.hasOlder || messages.length < tail.messages.length
    const older = withQuery("#messages", { ...filter, before: messages[messages.length - 1]?.id })
    const title = Object.values(filter).some(Boolean) ? "No matching messages" : "No messages yet"
    patch(rows,
      ...messages.map((message) =>
        messageRow(message, { isNew: isLoaded, loadStates, afterDelete: () => forget(message.id) })),
      !messages.length
        && (emptyPeriod(filter) ?? empty(title, hasEnd ? "" : "New messages appear here as they arrive.")),
      h("footer", "row optional", hasOlder && h("a", { href: older }, "Older messages"),
        offersSend && h("a", { href: "#messages", "data-key": "send" }, "Send a message")))
    isLoaded = true
  }

  /** @param {number} id */
  function forget(id) {
    tail.messages = tail.messages.filter((message) => message.id !== id)
    setPaused(false)
  }

  /** @param {boolean} value */
  function setPaused(value) {
    isPaused = value
    renderControls()
    if (!isPaused && isLoaded) renderRows()
  }

  // New messages would push an expanded one out of view.
  rows.addEventListener("toggle", () => setPaused(rows.querySelector("[open]") !== null), true)
  monitor.addEventListener("change", renderControls, { signal })
  poll(signal, 250, async () => {
    if (isPaused || isLoaded && hasEnd) return
    try {
      await tail.advance()
      patch(alert)
      if (!isPaused || !isLoaded) renderRows()
    } catch (error) {
      patch(alert, h("div", "padded", failure(error)))
    }
    renderControls()
    if (alert.firstChild) await sleep(1000)
  })
  const title = filter.before ? `Messages before #${filter.before}`
    : hasEnd ? "Messages in this period" : "Latest messages"
  return card(title, controls, form, alert, rows)
}
