// The dialogs that create a queue and edit its settings.
import { APIError, isProblem, json, request, withQuery } from "./api.js"
import { DEFAULT_AGE, consumerPath, mayKeep, safeDefaults } from "./consumer.js"
import { h } from "./dom.js"
import { controls, create, note, showDialog } from "./form.js"
import { approve } from "./preview.js"
import { may, namesFor } from "./session.js"
import { field, input } from "./widgets.js"

/** @typedef {import("./form.js").Setting} Setting */
/** @typedef {import("./form.js").Values} Values */

/** @param {string} hint What an empty list of recipients means. @returns {Setting[]} */
const filterSettings = (hint) => [
  { name: "recipients", label: "Recipients, one per line", hint, kind: "lines" },
  { name: "match", label: "Attributes, one name=value per line", hint: "Any", kind: "pairs" },
  { name: "recipientPrefix", label: "Or a prefix of recipients", hint: "None" },
  { name: "sender", label: "Sender", hint: "Anyone" },
]

/** @param {string} hint What an empty field means. @returns {Setting} */
const cleanupSetting = (hint) => ({ name: "removeHandled", label: "Remove handled jobs at the age of", hint })

/** @type {Setting} */
const KEEP = { name: "keep", label: "Keep unhandled jobs, whatever their age", kind: "flag" }

/** @type {Setting[]} */
const SIZE = [
  { name: "maxMessages", label: "Job limit", hint: "No limit", kind: "number" },
  { name: "maxBytes", label: "Size limit", hint: "No limit, or such as 1GiB" },
]

/** @type {Setting[]} */
const DELIVERY = [
  { name: "lease", label: "Lease", hint: "30s" },
  { name: "timeout", label: "Timeout of an attempt", hint: "No limit" },
  { name: "attempts", label: "Attempts (0 for no limit)", hint: "10", kind: "number" },
  { name: "backoff", label: "Backoff", hint: "1s, 10s, 1m, 10m, 1h", kind: "list" },
  { name: "deadTo", label: "Send dead letters to", hint: "Keep them in the queue" },
  { name: "maxLeased", label: "Lease limit", hint: "1000", kind: "number" },
  { name: "maxLeasedPerGroup", label: "Lease limit per group", hint: "No limit", kind: "number" },
  { name: "rate", label: "Rate limit", hint: "No limit, or such as 10/s" },
  { name: "ratePerGroup", label: "Rate limit per group", hint: "No limit, or such as 500/h" },
  { name: "ordered", label: "Deliver each group in order", kind: "flag" },
  { name: "collapse", label: "Deliver only each group's latest job", kind: "flag" },
]

/** @type {Setting[]} */
const PUSH = [
  { name: "url", label: "Push to a webhook URL", hint: "Workers lease the jobs" },
  { name: "secrets", label: "Signing secrets", hint: "whsec_…", kind: "list" },
]

export function createQueue() {
  const name = input({ required: true, value: namesFor("receive")[0], pattern: "(?!\\.\\.?$).*" })
  const skipsExisting = input({ type: "checkbox" })
  const { removeHandled: defaultAge, ...defaults } = safeDefaults()
  const cleanupHint = `${defaultAge} if the name is the recipient; off for never`
  const { filter, cleanup, delivery, read } = queueControls(defaults, "The queue's name", cleanupHint)
  const fields = [field("Name", name), ...cleanup, heading("Filter"), ...filter,
    h("label", "row whole", skipsExisting, "Skip the messages that are already stored"),
    heading("Delivery"), ...delivery]
  showDialog("New queue", "Create", fields, async () => {
    const settings = read("filled")
    // A queue without any filter would receive every message of the cluster.
    if (!settings.recipient && !settings.recipients && !settings.recipientPrefix) settings.recipient = name.value
    const hasDefault = defaultAge && !("removeHandled" in settings)
    if (hasDefault) {
      // Only a queue that owns its messages has a default. Any other could shorten a history that others read.
      if (settings.recipient !== name.value) throw await missingCleanup(settings)
      settings.removeHandled = defaultAge
    }
    if (skipsExisting.checked) settings.after = "latest"
    await approve({ method: "PUT", path: consumerPath(name.value), body: settings }, async (notices) => {
      if (!hasDefault) return
      const isAtRisk = notices ? namesOldMessages(notices, name.value)
        : !skipsExisting.checked && await mayHaveOldMessage(settings, 0)
      if (isAtRisk) throw await missingCleanup(settings)
    })
    await create("queue", consumerPath(name.value), settings)
    location.hash = withQuery("consumers", { name: name.value })
    return "Queue created."
  })
}

/** @param {Values} settings @returns {string[]} A prefix ends with an asterisk. */
const recipientsOf = ({ recipient, recipients, recipientPrefix }) =>
  recipientPrefix ? [`${recipientPrefix}*`] : recipients ?? (recipient ? [recipient] : [])

/** @param {Values} queue Whether it has a recipient that is not its name. */
const hasOtherRecipients = (queue) => recipientsOf(queue).some((name) => name !== queue.name)

/** @param {Values} queue */
const hasDefaultCleanup = (queue) =>
  queue.removeHandled === DEFAULT_AGE && recipientsOf(queue).length > 0 && !hasOtherRecipients(queue)

/** @param {import("./preview.js").Notice[]} notices @param {string} queue */
const namesOldMessages = (notices, queue) =>
  notices.some(({ name, consumer }) => name === "old-messages" && consumer === queue)

/**
 * Stands in for the preview's search for messages that are older than the default cleanup.
 * @param {Values} settings Those of a queue with one recipient.
 * @param {number} start
 */
async function mayHaveOldMessage(settings, start) {
  const query = { recipient: recipientsOf(settings)[0], sender: settings.sender, until: DEFAULT_AGE, order: "desc" }
  const attributes = Object.entries(settings.match ?? {}).flatMap(([name, values]) =>
    [values].flat().map((value) => `&attribute=${encodeURIComponent(`${name}=${value}`)}`))
  try {
    const { messages, more } = await json(withQuery("/messages", { ...query, limit: 1 }) + attributes.join(""))
    return messages.length ? messages[0].id > start : more
  } catch (error) {
    if (!(error instanceof APIError)) throw error
    return !isProblem(error, "scope-missing")
  }
}

/** @param {Values} settings */
async function missingCleanup(settings) {
  // The policy only improves the message, and reading it needs another scope.
  const policy = await json("/retention").catch(() => undefined)
  const names = recipientsOf(settings).join(", ")
  return new APIError(422, "Choose when to remove handled jobs",
    `This queue would delete each message to ${names} a day after it was sent, once it is handled. `
    + `Enter 1d if they are jobs. If others read them too, enter ${policy?.maxAge ?? "off"} `
    + "to keep them as long as the policy does.")
}

/** @param {import("./consumer.js").Consumer} consumer @param {() => Promise<void>} refresh */
export function editQueue(consumer, refresh) {
  const values = { ...consumer, recipients: consumer.recipients ?? consumer.recipient }
  const { filter, cleanup, delivery, read } = queueControls(values, "Everyone", "Never")
  const fields = [...cleanup, heading("Filter"), ...filter, heading("Delivery"), ...delivery]
  const ageInput = cleanup[0].querySelector("input")
  let hasAsked = false
  showDialog(`Edit ${consumer.name}`, "Save", fields, async () => {
    // Send only the changes, so that those of another operator stay.
    const changes = read("changes")
    if (changes.recipients === null && consumer.recipient) {
      changes.recipient = null
      delete changes.recipients
    }
    const namesCleanup = hasAsked ? !!ageInput?.value.trim() : "removeHandled" in changes
    // The dialog has emptied the field itself, which must not turn the cleanup off.
    if (!namesCleanup) delete changes.removeHandled
    const changed = { ...consumer, ...changes }
    async function askForCleanup() {
      // An unchanged field is no choice, so the user must fill it in again.
      if (ageInput) ageInput.value = ""
      hasAsked = true
      throw await missingCleanup(changed)
    }
    if (ageInput && !namesCleanup && hasDefaultCleanup(consumer) && hasOtherRecipients(changed)) await askForCleanup()
    const path = consumerPath(consumer.name)
    const isConfirmed = await approve({ method: "PATCH", path, body: changes }, async (notices) => {
      if (namesCleanup) return
      const changesFilter = ["recipient", ...filterSettings("").map(({ name }) => name)].some((name) => name in changes)
      const isAtRisk = notices ? namesOldMessages(notices, consumer.name)
        : changesFilter && hasDefaultCleanup(changed) && await mayHaveOldMessage(changed, consumer.after)
      if (isAtRisk) await askForCleanup()
    })
    await request(isConfirmed ? `${path}?skip=true` : path, { method: "PATCH", body: JSON.stringify(changes) })
    await refresh()
    return "Settings saved."
  })
}

/** @param {string} text */
const heading = (text) => h("h3", "whole", text)

/**
 * Offers only the fields that the user's token may change.
 * @param {Values} values
 * @param {string} recipientsHint
 * @param {string} cleanupHint
 */
function queueControls(values, recipientsHint, cleanupHint) {
  const mayRemove = "removeHandled" in safeDefaults()
  const filter = controls(filterSettings(recipientsHint), values)
  const cleanup = controls([...mayRemove ? [cleanupSetting(cleanupHint)] : [], ...mayKeep() ? [KEEP] : []], values)
  const delivery = controls([...mayRemove ? SIZE : [], ...DELIVERY], values)
  const push = controls(may("admin") ? PUSH : [], values.push ?? {})
  const restriction = !mayKeep() ? "Your token can't make a queue keep unhandled jobs or remove handled ones."
    : !mayRemove && "Your token can't make a queue remove handled jobs. That also needs the scope send."
  /** @param {"filled" | "changes"} which */
  function read(which) {
    const settings = { ...filter[which](), ...cleanup[which](), ...delivery[which]() }
    if (settings.removeHandled === "off") settings.removeHandled = null
    const target = push[which]()
    if (Object.keys(target).length) settings.push = target.url === null ? null : target
    if (settings.recipients?.length !== 1) return settings
    return { ...settings, recipient: settings.recipients[0], recipients: undefined }
  }
  return {
    filter: filter.rows,
    cleanup: [...cleanup.rows, ...restriction ? [note(restriction)] : []],
    delivery: [...delivery.rows, ...push.rows],
    read,
  }
}
