// Describes a consumer in words and badges. The console calls consumers queues.
import { withQuery } from "./api.js"
import { h } from "./dom.js"
import { age, count, plural } from "./format.js"
import { confinement, may, mayFor } from "./session.js"
import { badge } from "./widgets.js"

/**
 * @typedef {{recipient?: string, recipientPrefix?: string, recipients?: string[], match?: Record<string, string[]>,
 *   sender?: string, lease: string, timeout?: string, attempts: number, backoff: string[], maxLeased: number,
 *   maxLeasedPerGroup?: number, ordered: boolean, keep: boolean, paused: boolean, deadTo?: string,
 *   removeHandled?: string | null, push?: {url: string}, labels?: Record<string, string>}} Settings
 * @typedef {{expired: number, expiredDead: number, deleted: number, dropped: number, discarded: number,
 *   skipped: number, collapsed: number, moved?: number, movedLost?: number}} Departures
 * @typedef {Settings & {name: string, after: number, unread: number, backlog: number, backlogAgeSeconds: number,
 *   unreadIsLowerBound?: boolean, totals?: Departures, attention: string[], draining?: boolean,
 *   leased: number, waiting: number, dead: number, gap: boolean}} Consumer
 * @typedef {{consumer: Consumer, attention: string[], reason?: string}} Backlog
 * @typedef {{id: number, attempt?: number, time: string, reason?: string}} Failure
 * @typedef {Backlog & {failures: Failure[], rates: import("./chart.js").Rates,
 *   workers: {waiting: number, lastSeen: string | null}}} Activity
 * @typedef {{consumers: number, attention: number, backlog: number, leased: number, waiting: number, dead: number,
 *   scheduled: number}} Totals
 * @typedef {{totals: Totals, complete: boolean, backlogs: Backlog[], rates: import("./chart.js").Rates}} BacklogList
 * @typedef {{tone: import("./widgets.js").Tone, label: string, text: string, advice: string}} Concern
 */

/** @param {string} name */
export const consumerPath = (name) => `/consumers/${encodeURIComponent(name)}`

/** @param {string} name */
export const queueLink = (name) => h("a", { href: withQuery("#consumers", { name }) }, h("strong", "", name))

/** @param {Consumer} consumer */
export function mayChange({ push, recipient, recipients, recipientPrefix }) {
  const names = recipients ?? [recipient ?? recipientPrefix ?? ""]
  return push ? may("admin") : names.every((name) => mayFor("receive", name))
}

/** @param {string} scope */
export const hasForAllOwnNames = (scope) => may(scope) || !!confinement(scope)

export const mayKeep = () => hasForAllOwnNames("receive")

/** The default of `removeHandled`. */
export const DEFAULT_AGE = "1d"

/** The settings of `tandem queue create`, as far as the user's token permits them. */
export function safeDefaults() {
  if (!mayKeep()) return {}
  return hasForAllOwnNames("send") ? { keep: true, removeHandled: DEFAULT_AGE } : { keep: true }
}

/**
 * Nodes stop counting unread messages at 100,000.
 * @param {Consumer} consumer
 */
export const backlogText = ({ backlog, unreadIsLowerBound }) => count(backlog) + (unreadIsLowerBound ? "+" : "")

/** @param {Consumer} consumer */
export const oldestText = ({ backlog, backlogAgeSeconds, unreadIsLowerBound }) =>
  backlog || unreadIsLowerBound ? age(backlogAgeSeconds) : "–"

/** @param {Consumer} consumer */
export function filterText({ sender, recipient, recipientPrefix, recipients, match = {} }) {
  const to = recipientPrefix ? `names that start with ${recipientPrefix}` : recipients?.join(", ") || recipient
  const attributes = Object.entries(match).map(([name, values]) => `${name} = ${values.join(" or ")}`).join(", ")
  const parts = [sender && `from ${sender}`, to && `to ${to}`, attributes && `with ${attributes}`].filter(Boolean)
  return parts.length ? `Messages ${parts.join(" ")}` : "All messages"
}

/** @param {Consumer} consumer */
export const flags = ({ push, ordered, paused, draining }) =>
  [push && badge("accent", "Webhook"), ordered && badge("neutral", "Ordered"), paused && badge("warn", "Paused"),
    draining && badge("neutral", "Draining")]

/**
 * Explains the reasons for attention that the API reports, most urgent first.
 * @param {Backlog} backlog
 * @returns {Concern[]}
 */
export function concerns({ consumer, attention }) {
  const { waiting, dead, push } = consumer
  const wait = `${backlogText(consumer)} in the backlog, the oldest for ${oldestText(consumer)}.`
  const speedUp = push ? "Check the receiver, or raise the lease limit." : "Start or add workers."
  /** @type {Record<string, [Concern["tone"], string, string, string]>} */
  const known = {
    blocked: ["bad", "Blocked", "It gets no new messages, because too many are open.",
      "Redrive or discard its dead letters, and fix the jobs that are retried."],
    failing: ["bad", "Failing", `${plural(waiting, "job")} waiting for another attempt.`,
      push ? "Check the receiver." : "Pause the queue while you fix the cause, so that they keep their attempts."],
    dead: ["bad", "Dead letters", `${plural(dead, "job")} no longer retried.`, "Fix the cause, and then redrive."],
    dropped: ["bad", "Jobs dropped", "A limit or a filling disk removed unhandled jobs in the last 24 hours.",
      consumer.keep ? "Raise the limit, or make it refuse senders." : "Edit the queue to keep unhandled jobs."],
    expired: consumer.totals?.movedLost
      ? ["bad", "Dead letters lost", "A dead letter expired or was removed in the last 24 hours.",
        "Create a queue for the recipient of dead letters, and redrive sooner."]
      : ["bad", "Dead letters expired", "A dead letter expired in the last 24 hours.",
        "Redrive sooner, or send jobs with a longer expiry."],
    gap: ["bad", "Messages lost", "Retention may have removed unhandled messages.", "Raise the size limit."],
    hung: ["warn", "Job hangs", "A job has been running for over 30 minutes.",
      "Cancel it under Leased, or give the queue a timeout."],
    growing: ["warn", "Growing", wait, speedUp],
    stalled: ["warn", "Stalled", wait, speedUp],
    paused: ["warn", "Paused", wait, "Resume the queue to deliver them."],
  }
  /** @type {Record<string, string>} Reasons that add nothing to a more precise one. */
  const coveredBy = { stalled: "growing", gap: "dropped" }
  return attention.filter((name) => !attention.includes(coveredBy[name])).map((name) => {
    const [tone, label, text, advice] = known[name] ?? ["warn", name, "", ""]
    return { tone, label, text, advice }
  })
}

/** @param {Backlog} backlog */
export function badges(backlog) {
  const shown = concerns(backlog).filter(({ label }) => label !== "Paused")
  return [...shown.map(({ tone, label }) => badge(tone, label)), ...flags(backlog.consumer)]
}
