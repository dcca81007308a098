// Shows what a change would do to jobs, before the user makes it.
import { APIError, json } from "./api.js"
import { ask, notice, perform } from "./widgets.js"

/** @typedef {{method: string, path: string, body?: object}} Change */
/** @typedef {{name: string, detail: string, consumer?: string}} Notice */

/**
 * @param {Change} change
 * @returns {Promise<{warnings: HTMLElement[], notices?: Notice[]}>} The notices are missing if the preview has failed.
 */
async function consequences(change) {
  try {
    /** @type {{isLowerBound: boolean, effects: {detail: string}[], notices: Notice[]}} */
    const { isLowerBound, effects, notices } = await json("/preview", { body: JSON.stringify({ changes: [change] }) })
    const isUnknown = isLowerBound && !effects.length
    const warnings = [
      ...effects.map(({ detail }) => notice("bad", detail)),
      ...isUnknown ? [notice("warn", "The cluster could not check all affected messages.")] : [],
      ...notices.map(({ detail }) => notice("warn", "", detail)),
    ]
    return { warnings, notices }
  } catch (error) {
    if (!(error instanceof APIError)) throw error
    // The change itself will be refused too, and reports the cause.
    const isRefused = [403, 404, 409, 422].includes(error.status)
    const warnings = isRefused ? [] : [notice("warn", "Can't count what this does to jobs.", error.message)]
    return { warnings }
  }
}

/**
 * Runs a command if the user confirms it with its consequences.
 * @param {Change} change
 * @param {import("./widgets.js").Question} question
 * @param {() => Promise<string>} action
 */
export async function confirmChange(change, question, action) {
  if (await ask(question, (await consequences(change)).warnings)) await perform(action)
}

/**
 * Asks only if the change has consequences, and throws if the user declines.
 * @param {Change} change
 * @param {(notices?: Notice[]) => Promise<void>} [check] Throws if the notices rule out the change.
 * @returns {Promise<boolean>} whether the user has confirmed any consequences
 */
export async function approve(change, check) {
  const { warnings, notices } = await consequences(change)
  await check?.(notices)
  const question = { title: "Make this change?", detail: "It has these consequences:", verb: "Continue" }
  if (warnings.length && !await ask(question, warnings)) throw new APIError(0, "Cancelled", "Nothing was changed.")
  return warnings.length > 0
}
