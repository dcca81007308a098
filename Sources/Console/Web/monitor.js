// Polls every node's status, combines the reports, and chooses the node for the console's other requests.
import { APIError, client, home, isProblem, json, poll, request, sleep } from "./api.js"
import { History } from "./history.js"
import { may } from "./session.js"

/**
 * @typedef {object} Member
 * @property {string} id
 * @property {string} url
 * @property {string} kind
 * @property {number | null} matchIndex
 * @property {number | null} lagEntries
 * @property {number | null} clockOffsetMs
 * @property {number | null} [roundTripMs]
 * @property {boolean | null} reachable
 * @property {boolean | null} [stalled]
 */

/**
 * @typedef {object} Status The response of `GET /status`.
 * @property {string} health
 * @property {string} summary
 * @property {{id: string, url: string, version: string, uptimeSeconds: number}} node
 * @property {{id: string | null, epoch: number}} cluster
 * @property {string} role
 * @property {number} term
 * @property {{id: string} | null} leader
 * @property {number} lastIndex
 * @property {number} commitIndex
 * @property {CatchUp | null} [catchUp]
 * @property {number} messages
 * @property {number | null} lastId
 * @property {Member[]} members
 * @property {{bytes: number, freeBytes: number | null}} storage
 * @property {{name: string, detail: string}[]} problems
 * @property {{name: string, detail: string}[]} [notices]
 */

/** @typedef {{stage: string, doneEntries: number, totalEntries: number, secondsLeft: number | null}} CatchUp */
/** @typedef {{url: string, status: Status, time: number, isRefusing: boolean}} Report */
/** @typedef {{time: number, tone: import("./widgets.js").Tone, text: string}} ClusterEvent */

/** A lag of more entries than this is not ordinary. */
export const LAG_MAX = 1000
/** How many milliseconds a lag must have been shrinking before it counts as a catch-up. */
const CATCH_UP_MIN = 3000
/** In milliseconds. */
const PROBE_TIMEOUT = 3000

/** Nodes allow cross-origin requests from each other's pages, but not from a proxy's or a tunnel's. */
const isDirect = document.documentElement.dataset.member === location.host

/**
 * Sorts the best-informed node first.
 * @param {Report} first
 * @param {Report} second
 */
function byAuthority({ status: a }, { status: b }) {
  const rank = (/** @type {Status} */ status) => ["learner", "backup", "primary"].indexOf(status.role)
  return b.cluster.epoch - a.cluster.epoch || b.term - a.term || rank(b) - rank(a)
}

/**
 * Whether the node follows a primary that its part of the log does not list yet.
 * @param {Status} status
 */
export function isJoining({ leader, catchUp, problems }) {
  return !leader && !!catchUp && !problems.some(({ name }) => name === "no-primary")
}

/** Dispatches `change` about once a second. */
export class Monitor extends EventTarget {
  /** @param {AbortSignal} signal */
  constructor(signal) {
    super()
    this.signal = signal
    /** @type {Map<string, Report>} By node ID, because a load balancer's URL leads to several nodes. */
    this.reports = new Map()
    /** @type {Map<string, boolean>} By URL: whether the last request succeeded. */
    this.responds = new Map()
    /** @type {Set<string>} */
    this.pending = new Set()
    /** @type {Status | undefined} The last status from the URL that served the page. */
    this.homeStatus = undefined
    /** @type {Status | undefined} The best-informed node's status. It remains while the console is offline. */
    this.status = undefined
    /** @type {Member[]} */
    this.members = []
    /** @type {Map<string, {entries: number, time: number}>} By node ID: the peak of its current lag. */
    this.peakLags = new Map()
    /** @type {ClusterEvent[]} Newest first. */
    this.events = []
    this.history = new History()
    this.isOffline = false
    /** Whether the cluster can't accept messages, as without a primary. */
    this.isUnavailable = false
    poll(signal, 1000, () => this.refresh())
  }

  /** The node whose address the user opened. Undefined behind a proxy, which may lead to several nodes. */
  get homeId() {
    return isDirect ? this.homeStatus?.node.id : undefined
  }

  /** @param {Member} member */
  urlOf(member) {
    return member.id === this.homeStatus?.node.id || !isDirect ? home : member.url
  }

  async refresh() {
    const urls = [...new Set([home, ...this.members.map((member) => this.urlOf(member))])]
    // A node that hangs must not delay the news from the others.
    await Promise.race([Promise.all(urls.map((url) => this.probe(url))), sleep(500)])
    if (this.signal.aborted) return
    this.isOffline = this.responds.has(home) && !urls.some((url) => this.responds.get(url))
    for (const [id, { url, time }] of this.reports) {
      if (!this.responds.get(url) || performance.now() - time > 6000) this.reports.delete(id)
    }
    const ranked = [...this.reports.values()].sort(byAuthority)
    const [best] = ranked
    if (best) {
      client.node = (ranked.find(({ isRefusing }) => !isRefusing) ?? best).url
      this.adopt(best.status)
      this.history.sample(best)
    }
    this.dispatchEvent(new Event("change"))
  }

  /** @param {string} url */
  async probe(url) {
    if (this.pending.has(url)) return
    this.pending.add(url)
    try {
      const hasStatus = may("status")
      const path = hasStatus ? "/status" : "/version"
      const body = await json(path, { node: url, timeout: PROBE_TIMEOUT, signal: this.signal })
      const isRefusing = hasStatus && await this.isRefusing(url, body)
      this.responds.set(url, !hasStatus || this.accept(url, body, isRefusing))
      if (!hasStatus) this.isUnavailable = await this.isUnready(url)
    } catch (error) {
      this.responds.set(url, isProblem(error, "rate-limited"))
    } finally {
      this.pending.delete(url)
    }
  }

  /**
   * Reveals an outage to a token that can't read the status. A proxy may not forward this path, so only 503 counts.
   * @param {string} url
   */
  isUnready(url) {
    return request("/readyz", { node: url, timeout: PROBE_TIMEOUT, signal: this.signal })
      .then(() => false, (error) => error instanceof APIError && error.status === 503)
  }

  /**
   * A node at its connection limit still serves `/status`. Other paths work only if the browser has kept a connection.
   * @param {string} url
   * @param {Status} status
   */
  async isRefusing(url, status) {
    if (!status.problems.some(({ name }) => name === "connections-full")) return false
    return request("/version", { node: url, timeout: PROBE_TIMEOUT, signal: this.signal }).then(() => false, () => true)
  }

  /**
   * Stores a report, unless a node of another cluster sent it.
   * @param {string} url
   * @param {Status} status
   * @param {boolean} isRefusing
   */
  accept(url, status, isRefusing) {
    if (url === home) this.homeStatus = status
    const expected = this.homeStatus?.cluster.id
    if (expected && status.cluster.id && status.cluster.id !== expected) return false
    this.reports.set(status.node.id, { url, status, time: performance.now(), isRefusing })
    return true
  }

  /** @param {Status} status */
  adopt(status) {
    // Only a primary knows about every member, so fill the gaps with what the browser sees. A member may be hidden only
    // from the browser, by a firewall or an untrusted certificate, so its silence counts only during an outage.
    const members = status.members.map((member) => {
      const responds = isDirect ? this.responds.get(this.urlOf(member)) ?? null : null
      const reachable = status.leader ? member.reachable ?? (responds || null) : responds ?? member.reachable
      const own = this.reports.get(member.id)?.status.members.find(({ id }) => id === member.id)
      return { ...member, reachable, stalled: member.stalled ?? own?.stalled ?? null }
    })
    if (this.status) this.logMemberChanges(members)
    const primary = status.leader?.id
    if (!this.status || primary !== this.status.leader?.id) {
      if (isJoining(status)) this.log("neutral", `Node ${status.node.id} is copying the log`)
      else if (!primary) this.log("bad", "The cluster has no primary")
      else this.log("accent", `Node ${primary} ${this.status ? "became" : "is"} primary in term ${status.term}`)
    }
    this.status = status
    this.isUnavailable = status.health === "unavailable" || !status.leader
    this.members = members
    for (const member of members) this.recordLag(member)
  }

  /** @param {Member} member */
  recordLag({ id, lagEntries, reachable, stalled }) {
    const entries = reachable && !stalled ? lagEntries ?? 0 : 0
    const peak = this.peakLags.get(id)?.entries ?? 0
    if (entries <= LAG_MAX) this.peakLags.delete(id)
    else if (entries > peak) this.peakLags.set(id, { entries, time: performance.now() })
  }

  /**
   * The seconds until a member has the log, from the lag that the primary reports; null unless that lag is shrinking.
   * The browser can't ask the member itself through a proxy, or before the member knows the node that served this page.
   * @param {string} id
   */
  secondsToCopy(id) {
    const peak = this.peakLags.get(id)
    const lag = this.members.find((member) => member.id === id)?.lagEntries
    if (!peak || !lag || lag >= peak.entries) return null
    const elapsed = performance.now() - peak.time
    return elapsed < CATCH_UP_MIN ? null : Math.ceil(elapsed / 1000 * lag / (peak.entries - lag))
  }

  /** @param {Member[]} members */
  logMemberChanges(members) {
    for (const { id, kind, reachable, stalled } of members) {
      const old = this.members.find((member) => member.id === id)
      if (old?.kind !== kind) this.log("neutral", `Node ${id} ${old ? "became" : "joined as"} a ${kind}`)
      if (reachable === false && old?.reachable !== false) this.log("bad", `Node ${id} is unreachable`)
      if (reachable && old?.reachable === false) this.log("good", `Node ${id} is reachable again`)
      if (stalled && !old?.stalled) this.log("bad", `Node ${id} has stopped storing entries`)
      if (stalled === false && old?.stalled) this.log("good", `Node ${id} is storing entries again`)
    }
    for (const { id } of this.members) {
      if (!members.some((member) => member.id === id)) this.log("neutral", `Node ${id} was removed`)
    }
  }

  /** @param {ClusterEvent["tone"]} tone @param {string} text */
  log(tone, text) {
    this.events = [{ time: Date.now(), tone, text }, ...this.events.slice(0, 99)]
  }
}
