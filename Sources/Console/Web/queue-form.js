// The dialogs that create a queue and edit its settings.
import { request, withQuery } from "./api.js"
import { consumerPath } from "./consumer.js"
import { h } from "./dom.js"
import { controls, create, showDialog } from "./form.js"
import { may, namesFor } from "./session.js"
import { field, input } from "./widgets.js"

/** @typedef {import("./form.js").Setting} Setting */
/** @typedef {import("./form.js").Values} Values */

/** @type {Setting[]} */
const FILTER = [
  { name: "recipient", label: "Recipient", hint: "The queue's name" },
  { name: "recipientPrefix", label: "Or a prefix of recipients", hint: "None" },
  { name: "sender", label: "Sender", hint: "Anyone" },
]

/** @type {Setting[]} */
const DELIVERY = [
  { name: "lease", label: "Lease", hint: "30s" },
  { name: "attempts", label: "Attempts (0 for no limit)", hint: "10", kind: "number" },
  { name: "backoff", label: "Backoff", hint: "1s, 10s, 1m, 10m, 1h", kind: "list" },
  { name: "deadTo", label: "Send dead letters to", hint: "Keep them in the queue" },
  { name: "maxLeased", label: "Lease limit", hint: "1000", kind: "number" },
  { name: "maxLeasedPerGroup", label: "Lease limit per group", hint: "No limit", kind: "number" },
  { name: "ordered", label: "Deliver each group in order", kind: "flag" },
  { name: "keep", label: "Keep unhandled jobs, whatever their age", kind: "flag" },
]

/** @type {Setting[]} */
const PUSH = [
  { name: "url", label: "Push to a webhook URL", hint: "Workers lease the jobs" },
  { name: "secrets", label: "Signing secrets", hint: "whsec_…", kind: "list" },
]

export function createQueue() {
  const name = input({ required: true, value: namesFor("receive")[0], pattern: "(?!\\.\\.?$).*" })
  const skipsExisting = input({ type: "checkbox" })
  const { rows, changes } = queueControls([...FILTER, ...DELIVERY], {})
  const fields = [field("Name", name), ...rows,
    h("label", "row whole", skipsExisting, "Skip the messages that are already stored")]
  showDialog("New queue", "Create", fields, async () => {
    const settings = changes()
    // A queue without any filter would receive every message of the cluster.
    if (!settings.recipient && !settings.recipientPrefix) settings.recipient = name.value
    if (skipsExisting.checked) settings.after = "latest"
    await create("queue", consumerPath(name.value), settings)
    location.hash = withQuery("consumers", { name: name.value })
    return "Queue created."
  })
}

/** @param {import("./consumer.js").Consumer} consumer @param {() => Promise<void>} refresh */
export function editQueue(consumer, refresh) {
  const { rows, changes } = queueControls(DELIVERY, consumer)
  showDialog(`Edit ${consumer.name}`, "Save", rows, async () => {
    // Send only the changes, so that those of another operator stay.
    await request(consumerPath(consumer.name), { method: "PATCH", body: JSON.stringify(changes()) })
    await refresh()
    return "Settings saved."
  })
}

/**
 * Adds the webhook's fields for admins, who alone may change them.
 * @param {Setting[]} settings
 * @param {Values} values
 */
function queueControls(settings, values) {
  const own = controls(settings, values)
  const push = controls(may("admin") ? PUSH : [], values.push ?? {})
  function changes() {
    const [changed, target] = [own.changes(), push.changes()]
    if (Object.keys(target).length) changed.push = target.url === null ? null : target
    return changed
  }
  return { rows: [...own.rows, ...push.rows], changes }
}
