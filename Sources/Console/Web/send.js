// The form that sends a message, and shows the equivalent curl command.
import { APIError, curl, request } from "./api.js"
import { jsonError } from "./content.js"
import { h, patch } from "./dom.js"
import { plural, time } from "./format.js"
import { claims, namesFor, prefixFor, token } from "./session.js"
import { alertArea, copyButton, directionOf, failure, field, input, notice } from "./widgets.js"

/** @type {{token: string, form: HTMLFormElement} | undefined} */
let current

/** Returns the same form throughout a session, so that a draft survives navigation. */
export function sendForm() {
  if (current?.token !== token) current = { token, form: createForm() }
  current.form.dispatchEvent(new Event("input"))
  return current.form
}

function createForm() {
  const sender = input({ required: true, value: namesFor("send")[0] ?? `${prefixFor("send") ?? ""}console` })
  const recipient = input({ required: true, value: claims()?.to?.[0], placeholder: "Recipient" })
  const content = h("textarea", { rows: "4", required: true, spellcheck: "false" })
  content.oninput = () => content.setAttribute("dir", directionOf(content.value))
  const isJSON = input({ type: "checkbox" })
  const [deliver, expires] = [input({ placeholder: "e.g. 10m" }), input({ placeholder: "e.g. 7d" })]
  const submit = h("button", { class: "solid accent", title: "Ctrl+Enter" }, "Send")
  const [result, command] = [alertArea(), h("pre", { tabindex: "0" })]
  /** @type {Map<string, string>} The idempotency keys of the bodies that are not confirmed as stored. */
  const keys = new Map()

  function body() {
    const fields = JSON.stringify({
      sender: sender.value,
      recipient: recipient.value,
      deliver: deliver.value.trim() || undefined,
      expires: expires.value.trim() || undefined,
    }, null, 4)
    // JSON content is inserted as typed, because parsing would round large numbers.
    const value = isJSON.checked ? content.value : JSON.stringify(content.value)
    return `${fields.slice(0, -2)},\n    "content": ${value}\n  }`
  }

  const form = h("form", "stack tight padded",
    h("div", "row", field("From", sender), field("To", recipient)), field("Content", content),
    h("label", "row", isJSON, "Send as a JSON value"),
    h("div", "row", field("Delay (optional)", deliver), field("Expiry (optional)", expires)), submit, result,
    h("div", "row", h("small", "", "The same request with curl"), copyButton(command)), command)
  form.oninput = () => {
    content.setCustomValidity(isJSON.checked ? jsonError(content.value) : "")
    patch(command, curl("/messages", body()))
  }
  form.onkeydown = (event) => {
    if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) form.requestSubmit()
  }
  form.onsubmit = async (event) => {
    event.preventDefault()
    if (submit.hasAttribute("aria-disabled")) return
    // Unlike `disabled`, this keeps the keyboard focus on the button.
    submit.setAttribute("aria-disabled", "true")
    const text = body()
    const key = keys.get(text) ?? crypto.getRandomValues(new Uint32Array(4)).join("-")
    keys.set(text, key)
    try {
      patch(result, await send(text, key))
      keys.delete(text)
    } catch (error) {
      const report = failure(error)
      const isUnknown = error instanceof APIError && [0, 502, 504].includes(error.status)
      if (isUnknown) report.append(" You can send it again unchanged: it is stored at most once.")
      patch(result, report)
    } finally {
      submit.removeAttribute("aria-disabled")
    }
  }
  return form
}

/** @param {string} body @param {string} key */
async function send(body, key) {
  const { text, headers } = await request("/messages", { body, headers: { "Idempotency-Key": key } })
  const { id, due } = JSON.parse(text)
  const copies = Number(/copies=(\d+)/.exec(headers.get("Durability") ?? "")?.[1])
  const title = due ? `Scheduled for ${time(due)}.` : `Sent as #${id}.`
  return notice("good", title, copies > 0 && `Stored on ${plural(copies, "node")}.`)
}
