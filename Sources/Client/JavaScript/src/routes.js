// A queue's recipient can differ from its name, and after a rename or split, its jobs can be in another queue.
import { Rejected } from "./errors.js";
import { tokenRefusals } from "./failures.js";
import { abortable, now } from "./timers.js";

/**
 * @typedef {import("./cluster.js").Cluster} Cluster
 * @typedef {{recipient?: string, recipients?: string[], recipientPrefix?: string}} Filter
 * @typedef {(path: string) => Promise<any>} Reader
 */

const filterLifetime = 10;
/** An enqueue waits only this long for a filter that it already knows. */
const refreshTimeout = 1;
const routesMax = 1000;

/** @param {string} name */
export const queuePath = (name) => `/consumers/${encodeURIComponent(name)}`;

/**
 * @param {string} name
 * @param {number} id
 */
export const jobPath = (name, id) => `${queuePath(name)}/messages/${id}?preview=1`;

/** @param {unknown} error */
export const isJobMissing = (error) =>
  error instanceof Rejected && /^no-such-(message|consumer)$/.test(error.type ?? "");

/** What a client remembers about one queue name. */
export class Route {
  /**
   * @param {Cluster} cluster
   * @param {string} name
   * @returns {Route}
   */
  static of(cluster, name) {
    const { routes } = cluster;
    const route = routes.get(name) ?? new Route(cluster, name);
    routes.set(name, route);
    if (routes.size > routesMax) routes.delete(routes.keys().next().value);
    return route;
  }

  /**
   * @param {Cluster} cluster
   * @param {string} name
   */
  constructor(cluster, name) {
    this.cluster = cluster;
    this.name = name;
    /** @type {Filter | undefined} */
    this.filter = undefined;
    this.readAt = -Infinity;
    /** @type {Promise<void> | undefined} */
    this.reading = undefined;
    /** @type {string | undefined} The other queue that last had one of this queue's jobs. */
    this.owner = undefined;
  }

  /**
   * The recipient through which a job reaches the queue.
   * @param {AbortSignal} [signal]
   */
  async recipient(signal) {
    const filter = await this.currentFilter(signal);
    if (covers(filter, this.name)) return this.name;
    const names = recipientsOf(filter);
    if (names.length === 1) return names[0];
    const recipients = names.length > 0 ? names.join(", ") : `names that start with ${filter.recipientPrefix}`;
    const cause = `the queue ${this.name} gets the messages to ${recipients}, so enqueue can't choose a recipient`;
    throw new Rejected(`${cause}; use queue(RECIPIENT), or send`);
  }

  /** @param {AbortSignal} [signal] */
  async currentFilter(signal) {
    if (signal?.aborted) throw signal.reason;
    const mustRead = this.reading === undefined && now() > this.readAt + filterLifetime;
    if (mustRead) this.reading = this.read().finally(() => (this.reading = undefined));
    // Other calls share the request, so the signal ends only this wait.
    if (this.reading && (mustRead || !this.filter)) await abortable(this.reading, signal);
    return this.filter ?? {};
  }

  async read() {
    const timeout = this.filter ? refreshTimeout : undefined;
    try {
      this.filter = await this.cluster.call({ method: "GET", path: queuePath(this.name), timeout });
    } catch (error) {
      // The queue may not exist yet, or the token may only send.
      const isHidden = error instanceof Rejected && error.status !== 401 && !tokenRefusals.has(error);
      if (!this.filter && !isHidden) throw error;
      this.filter = this.filter ?? {};
    }
    this.readAt = now();
  }

  /**
   * Searches the other queues of a job's recipient.
   * @param {number} id
   * @param {string | undefined} recipient
   * @param {Reader} get
   * @returns {Promise<string | undefined>} the name of the queue that has the job
   */
  async findOwner(id, recipient, get) {
    const { owner } = this;
    if (owner && (await hasJob(owner, id, get))) return owner;
    const recipients = recipient === undefined ? [this.name, ...recipientsOf(await this.currentFilter())] : [recipient];
    for await (const queue of listQueues(get)) {
      const isCandidate = queue.name !== this.name && recipients.some((name) => covers(queue, name));
      if (!isCandidate || !(await hasJob(queue.name, id, get))) continue;
      this.owner = queue.name;
      return queue.name;
    }
    return undefined;
  }
}

/** @param {Filter} filter */
const recipientsOf = ({ recipient, recipients }) => recipients ?? (recipient ? [recipient] : []);

/**
 * @param {Filter} filter
 * @param {string} name
 */
function covers(filter, name) {
  const names = recipientsOf(filter);
  return names.length > 0 ? names.includes(name) : name.startsWith(filter.recipientPrefix ?? "");
}

/**
 * Whether the queue has evidence of the job. It also reports an ID before its start as done.
 * @param {string} name
 * @param {number} id
 * @param {Reader} get
 */
async function hasJob(name, id, get) {
  try {
    const { state, outcome = "unknown" } = await get(jobPath(name, id));
    return state !== "done" || outcome !== "unknown";
  } catch (error) {
    if (error instanceof Rejected) return false;
    throw error;
  }
}

/**
 * @param {Reader} get
 * @returns {AsyncGenerator<Filter & {name: string}, void>} nothing if the token may not list queues
 */
async function* listQueues(get) {
  let page = { consumers: [], more: true, next: "/consumers" };
  try {
    while (page.more) {
      page = await get(page.next);
      yield* page.consumers;
    }
  } catch (error) {
    if (!(error instanceof Rejected)) throw error;
  }
}
