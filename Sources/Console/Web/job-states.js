// What has become of a message in its queues. The API has no route from a message to its queues.
import { APIError, json, withQuery } from "./api.js"
import { hasForAllOwnNames } from "./consumer.js"
import { h } from "./dom.js"
import { findJob } from "./job-search.js"
import { describeState } from "./jobs.js"
import { may, mayFor, prefixFor } from "./session.js"

/** @typedef {import("./consumer.js").Consumer} Consumer */
/** @typedef {import("./message.js").Message} Message */

const LISTED_MAX = 100
const ASKED_MAX = 5

/** @param {Consumer} queue @param {Message} message */
function selects({ sender, recipient, recipients, recipientPrefix = "", match = {} }, message) {
  const names = recipients ?? [recipient ?? message.recipient]
  const hasRecipient = names.includes(message.recipient) && message.recipient.startsWith(recipientPrefix)
  const hasAttributes = Object.entries(match).every(([key, values]) => values.includes(message.attributes?.[key] ?? ""))
  return hasRecipient && hasAttributes && (!sender || sender === message.sender)
}

/**
 * The queues that may have a message. Unless one page lists them all, the recipient's name leads to them.
 * @param {Message} message
 */
async function findQueues(message) {
  const { recipient } = message
  const prefix = prefixFor("read")
  const mayList = may("read") || prefix && recipient.startsWith(prefix)
  if (!mayList) return mayFor("read", recipient) ? [recipient] : []
  /** @type {{consumers: Consumer[], more: boolean}} */
  const { consumers, more } = await json(withQuery("/consumers", { prefix, limit: LISTED_MAX }))
  if (more && hasForAllOwnNames("read")) {
    /** @type {import("./consumer.js").BacklogList} */
    const { backlogs } = await json(withQuery("/backlogs", { search: recipient, sort: "name", limit: LISTED_MAX }))
    consumers.push(...backlogs.map(({ consumer }) => consumer))
  }
  const names = consumers.filter((queue) => selects(queue, message)).map(({ name }) => name)
  return more ? [...new Set([recipient, ...names])] : names
}

/** @param {string} name @param {number} id */
async function loadState(name, id) {
  const job = await findJob(name, `${id}`)
  if (typeof job === "string") return []
  const link = h("a", { href: withQuery("#consumers", { name, job: id }) }, name)
  return [h("p", "row", h("span", "", "Job in ", link), ...describeState(job))]
}

/** @param {Message} message */
export async function loadStates(message) {
  try {
    const names = await findQueues(message)
    const states = await Promise.all(names.slice(0, ASKED_MAX).map((name) => loadState(name, message.id)))
    return [...states.flat(), ...names.length > ASKED_MAX ? [h("small", "", "More queues may have this job.")] : []]
  } catch (error) {
    if (!(error instanceof APIError)) throw error
    return [h("small", "", `Can't tell whether a queue has this message. ${error.message}`)]
  }
}
