// A queue's recipient can differ from its name, and after a rename or split, its jobs can be in another queue.
import { Rejected, TandemError } from "./errors.js";
import { isOutage, tokenRefusals } from "./failures.js";
import { abortable, now } from "./timers.js";

/**
 * @typedef {import("./cluster.js").Cluster} Cluster
 * @typedef {{recipient?: string, recipients?: string[], recipientPrefix?: string, sender?: string}} Filter
 * @typedef {(path: string) => Promise<any>} Reader
 * @typedef {import("./results.js").JobState} JobState
 */

const filterLifetime = 10;
/** An enqueue waits only this long for a filter that it already knows. */
const refreshTimeout = 1;
/** A load balancer may pass some requests to a node that is down, so one failure does not show a blocked path. */
const blockedReads = 4;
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

  /** Whether the name is that of a recipient, and not only of a queue. */
  async isRecipient() {
    return covers(await this.currentFilter(), this.name);
  }

  /** The sender of a job whose caller has named none. Call `recipient` first, which reads the queue. */
  defaultSender() {
    const sender = this.filter?.sender ?? this.name;
    if (sender === this.name) return sender;
    throw new Rejected(`the queue ${this.name} gets only the messages from ${sender}; pass that as the option sender`);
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
    this.filter = this.filter ? await this.refresh(this.filter) : await this.readFirst();
    this.readAt = now();
  }

  /** @param {Filter} known */
  async refresh(known) {
    try {
      return (await this.request({ timeout: refreshTimeout, isSingleRound: true })) ?? known;
    } catch (error) {
      if (error instanceof TandemError) return known;
      throw error;
    }
  }

  /**
   * An outage must not look like a proxy that passes only sends, or a renamed queue would miss jobs.
   * @returns {Promise<Filter>}
   */
  async readFirst() {
    const deadline = now() + this.cluster.timeout;
    for (let failures = 0; failures <= blockedReads; failures++) {
      if (failures === 1) await waitUntilSendsArrive(this.cluster, deadline - now());
      try {
        return (await this.request({ timeout: deadline - now(), isSingleRound: true })) ?? {};
      } catch (error) {
        const isLate = failures === 0 && now() >= deadline;
        if (!isOutage(error) || isLate) throw error;
        if (isFromNode(error)) return (await this.request({ timeout: deadline - now() })) ?? {};
      }
    }
    return {};
  }

  /**
   * @param {{timeout: number, isSingleRound?: boolean}} options
   * @returns {Promise<Filter | undefined>} nothing if the queue does not exist yet, or the token lacks the scope
   */
  async request(options) {
    // A token that can only send for the queue may read only the second.
    for (const path of [queuePath(this.name), `${queuePath(this.name)}/recipients`]) {
      try {
        return await this.cluster.call({ method: "GET", path, ...options });
      } catch (error) {
        const isHidden = error instanceof Rejected && isFromNode(error) && error.status !== 401;
        if (!isHidden) throw error;
        if (error.type !== "no-such-consumer") break;
        // A removed queue keeps its recipients if another queue has replaced it.
        if (error.problem?.formerFilter) return error.problem.formerFilter;
      }
    }
    return undefined;
  }

  /**
   * Searches the other queues of a job's recipient.
   * @param {number} id
   * @param {string | undefined} recipient
   * @param {Reader} get
   * @returns {Promise<Map<string, JobState>>} the job's state in each queue that has it
   */
  async findOwners(id, recipient, get) {
    const { owner } = this;
    const known = owner && (await findJob(owner, id, get));
    if (known) return new Map([[owner, known]]);
    const recipients = recipient === undefined ? [this.name, ...recipientsOf(await this.currentFilter())] : [recipient];
    /** @type {Map<string, JobState>} */
    const owners = new Map();
    for await (const queue of listQueues(get)) {
      const isCandidate = queue.name !== this.name && recipients.some((name) => covers(queue, name));
      const job = isCandidate && (await findJob(queue.name, id, get));
      if (job) owners.set(queue.name, job);
    }
    if (owners.size === 1) [this.owner] = owners.keys();
    return owners;
  }
}

/** @param {unknown} error */
const isFromNode = (error) => error instanceof TandemError && error.problem !== undefined && !tokenRefusals.has(error);

/**
 * Only a node responds to an empty message with a problem.
 * @param {Cluster} cluster
 * @param {number} timeout
 */
async function waitUntilSendsArrive(cluster, timeout) {
  try {
    await cluster.call({ method: "POST", path: "/messages", body: {}, isHarmless: true, timeout });
  } catch (error) {
    if (!(error instanceof Rejected && isFromNode(error))) throw error;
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
 * The job's state, if the queue has evidence of the job. It also reports an ID before its start as done.
 * @param {string} name
 * @param {number} id
 * @param {Reader} get
 * @returns {Promise<JobState | undefined>}
 */
async function findJob(name, id, get) {
  try {
    const job = await get(jobPath(name, id));
    const { state, outcome = "unknown" } = job;
    return state !== "done" || outcome !== "unknown" ? job : undefined;
  } catch (error) {
    if (error instanceof Rejected) return undefined;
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
