/** A number of seconds, or a text such as `"10m"`. */
export type Duration = number | string;

/** A text or any other JSON value except `null`. An integer of 2^53 or more arrives as a `bigint`. */
export type Content = string | number | bigint | boolean | object;

export interface TandemOptions {
  /** The nodes, as a list or separated by commas. Default: `TANDEM_URL`, or ports 12345 and 12346 of 127.0.0.1. */
  url?: string | string[];
  /**
   * A function is called again when its token is rejected or lacks a scope. If it throws `Rejected`, as after a logout,
   * the call or subscription ends with that error. Default: `TANDEM_TOKEN` or `TANDEM_TOKEN_FILE`.
   */
  token?: string | (() => string | Promise<string>);
  /** A PEM file of the only trusted CAs. Node.js only. Default: `TANDEM_CA`. */
  ca?: string;
  /** How long a call may take, including all retries. Default: 15 seconds. */
  timeout?: Duration;
  /** Sends the requests, for example through a proxy. By default, Node.js connects directly. */
  fetch?: (url: string, init: RequestInit) => Promise<Response>;
}

export interface CallOptions {
  /** Cancels the call, which then throws the signal's reason. A cancelled write may still be stored. */
  signal?: AbortSignal;
}

export interface WriteOptions extends CallOptions {
  /** The idempotency key. The default is a random one, which covers the retries of this call. */
  key?: string;
}

export interface SendOptions extends WriteOptions {
  /**
   * Throws `LastDiffers` unless the recipient's last message has this ID. 0 means no message, and `undefined` is an
   * error. A batch must have one recipient. Not with a delay.
   */
  ifLast?: number;
}

export interface MessageOptions {
  group?: string;
  /** From 0 to 9; higher priorities are delivered first. Default: 4. */
  priority?: number;
  attributes?: Record<string, string>;
  expires?: Duration | Date;
  /** Schedules the message. */
  delay?: Duration | Date;
}

/** A message to send, with the field names of the HTTP API. */
export interface Draft extends Omit<MessageOptions, "delay"> {
  sender: string;
  recipient: string;
  content: Content;
  deliver?: Duration | Date;
  /** This message's own idempotency key. All messages of a batch need one, or none. Not with `deliver`. */
  key?: string;
}

export interface Message<C = any> {
  id: number;
  sender: string;
  recipient: string;
  content: C;
  timestamp: string;
  hlc: string;
  contentType?: string;
  attributes?: Record<string, string>;
  group?: string;
  priority?: number;
  expires?: string;
  /** The number that the message had while it was scheduled. */
  scheduled?: number;
  recurring?: Record<string, unknown>;
  dead?: { consumer: string; id: number; recipient: string; attempts: number; reason?: string };
}

/** The receipt for a message that is not due yet. */
export interface Scheduled {
  scheduled: number;
  due: string;
}

/** The parameters of `GET /messages`. A list repeats its parameter. */
export interface Filter extends CallOptions {
  recipient?: string | string[];
  recipientPrefix?: string;
  sender?: string;
  /**
   * One name for the messages from or to it, or two for the messages between them. With one name, `recipient` or
   * `recipientPrefix` adds the messages to those recipients, such as a user's rooms.
   */
  participant?: string | string[];
  attributes?: Record<string, string>;
  after?: number | "latest";
  since?: Duration | Date;
  [parameter: string]: unknown;
}

/** A filter for `messages`. Subscriptions can't search, and have no end. */
export interface ListFilter extends Filter {
  /** Only the messages whose content contains this text, ignoring case. It has 1 to 256 bytes, and is not a pattern. */
  contains?: string;
  /** Only the messages with an earlier timestamp. As with `since`, a duration is an age. */
  until?: Duration | Date;
}

/** The parameters of `GET /conversations`. */
export interface ConversationFilter extends CallOptions {
  participant: string;
  /** The participant's rooms. */
  recipient?: string | string[];
  /** Only the messages with these attributes count. */
  attributes?: Record<string, string>;
  /** Only the names that start with it are partners of direct conversations. */
  partnerPrefix?: string;
  /** A conversation's read markers go to this prefix, followed by its name without `partnerPrefix`. */
  markerPrefix?: string;
  /** The `next` of the previous page. */
  before?: number;
  /** Up to 100. Default: 30. */
  limit?: number;
  [parameter: string]: unknown;
}

export interface ConversationSummary<C = any> {
  /** The partner or the room. */
  name: string;
  latest: Message<C>;
  /** The ID in the latest read marker, or 0. */
  seen: number;
  /** The number of messages from others after `seen`, up to 99. */
  unread: number;
  unreadIsLowerBound: boolean;
}

export interface ConversationPage<C = any> {
  conversations: ConversationSummary<C>[];
  /** The page reflects the messages up to this ID. Subscribe with it as `after` to get all later ones. */
  position: number;
  /** Pass it as `before` for the next page. The last page has none. */
  next?: number;
}

/** The parameters of `GET /recipients`. */
export interface RecipientFilter extends CallOptions {
  /** Only the names that start with it. */
  prefix?: string;
  /** The `next` of the previous page. */
  after?: string;
  /** Up to 1,000. Default: 100. */
  limit?: number;
  [parameter: string]: unknown;
}

export interface RecipientPage<C = any> {
  /** It can be short or empty although another page follows. */
  recipients: { name: string; latest: Message<C> }[];
  /** The page reflects the messages up to this ID. Subscribe with it as `after` to get all later ones. */
  position: number;
  /** Pass it as `after` for the next page. The last page has none. */
  next?: string;
}

export interface SubscribeOptions extends Filter {
  /**
   * Called once the start is fixed, so that no later message is missed, and again after each outage. With this option,
   * `onError` reports an outage within about 5 seconds, and the first connection is retried too.
   */
  onOpen?: () => void;
  /** Called if messages up to this ID were deleted, so that you may have missed some. Default: log a warning. */
  onGap?: (through: number) => void;
  /** Receives the outages through which the subscription keeps reconnecting. Default: log a warning. */
  onError?: (error: TandemError) => void;
  /**
   * How often the node sends a few bytes on an idle stream. A longer interval saves power, and delays the detection of
   * a silent connection. Default: 2 seconds.
   */
  keepAlive?: Duration;
}

/** A client of a cluster or of its gateways. Every call is retried on the next node until the timeout. */
export class Tandem {
  constructor(options?: TandemOptions | string | string[]);
  /** Resolves once the message is stored. */
  send(
    sender: string,
    recipient: string,
    content: Content,
    options?: MessageOptions & SendOptions & { delay?: undefined },
  ): Promise<Message>;
  send(
    sender: string,
    recipient: string,
    content: Content,
    options?: MessageOptions & SendOptions,
  ): Promise<Message | Scheduled>;
  /** Stores all messages or none. If they have a `key`, it stores only the new ones. */
  sendBatch(drafts: (Draft & { deliver?: undefined })[], options?: SendOptions): Promise<Message[]>;
  sendBatch(drafts: Draft[], options?: SendOptions): Promise<(Message | Scheduled)[]>;
  /** The stored messages. It fetches one page of `limit` messages at a time. */
  messages<C = any>(filter?: ListFilter): AsyncGenerator<Message<C>, void>;
  /** One page of a participant's conversations, the one with the latest message first. */
  conversations<C = any>(filter: ConversationFilter): Promise<ConversationPage<C>>;
  /** One page of recipients in the byte order of their names, each with its latest message. */
  recipients<C = any>(filter?: RecipientFilter): Promise<RecipientPage<C>>;
  /** The stored messages, then each new one, once and in order. It ends when `signal` is aborted. */
  subscribe<C = any>(options?: SubscribeOptions): AsyncGenerator<Message<C>, void>;
  /** Calls any route. A `POST` without an idempotency key is not repeated if its outcome is unknown. */
  request(method: string, path: string, body?: unknown, options?: WriteOptions): Promise<any>;
  /** A queue of jobs with the content `C` and the result `R`. This makes no request. */
  queue<C = any, R = any>(name: string): Queue<C, R>;
}

/** The settings of `PUT /consumers/NAME`. `null` omits a setting that `create` would add. */
export interface QueueSettings {
  /** Default: the queue's name, unless `recipients` or `recipientPrefix` is set. */
  recipient?: string | null;
  recipients?: readonly string[] | null;
  recipientPrefix?: string | null;
  sender?: string | null;
  /** Conditions on a job's attributes. */
  match?: object | null;
  /** The initial position: an ID, or `"latest"`. */
  after?: number | string | null;
  ordered?: boolean;
  attempts?: number;
  backoff?: Duration[];
  lease?: Duration;
  /** Deliver only the latest of a group's unread jobs. */
  collapse?: boolean;
  /** The limit on leases for all workers together, such as `"10/s"` or `"500/h"`. */
  rate?: string;
  ratePerGroup?: string;
  /** Refuse senders at this number or size, such as `"1GiB"`, of unhandled jobs. */
  maxMessages?: number;
  maxBytes?: number | string;
  /**
   * Default: `"1d"`, which implies `keep`. With `null`, handled jobs stay. A new queue that is not named after its one
   * recipient has no default, and needs this.
   */
  removeHandled?: Duration | null;
  /** The cluster fails an attempt that runs for longer. */
  timeout?: Duration | null;
  delay?: Duration | null;
  maxLeased?: number | null;
  maxLeasedPerGroup?: number | null;
  maxBatchPerGroup?: number | null;
  /** Default: `true`, if the token and the gateway allow it. */
  keep?: boolean | null;
  paused?: boolean | null;
  /** The recipient of dead letters. */
  deadTo?: string | null;
  labels?: Record<string, string> | null;
  /** The webhook that receives the jobs. */
  push?: object | null;
  /** The cluster rejects a setting that it does not know. */
  [setting: string]: unknown;
}

/** The response of `GET /consumers/NAME`. */
export interface QueueStatus {
  unread: number;
  leased: number;
  waiting: number;
  dead: number;
  [field: string]: any;
}

export interface EnqueueOptions extends MessageOptions, WriteOptions {
  /** Default: the queue's name. */
  sender?: string;
  /** Stores the handler's value for this long. `true` means one day. */
  result?: boolean | Duration;
}

export interface WorkOptions<C = any> {
  /** The maximum number of handlers that run at the same time. Default: 1. */
  concurrency?: number;
  /** How long handlers may continue after the stop, before they are cancelled. Default: 20 seconds. */
  grace?: Duration;
  /** After this time, the attempt fails, `job.signal` is aborted, and the slot is free. Default: no limit. */
  timeout?: Duration;
  /** Wraps each job, and must call `run`. The job fails if the handler or this function throws. */
  around?: (job: Job<C>, run: () => Promise<unknown>) => unknown;
  /** Stops once the queue has no unread, leased or waiting job. */
  untilEmpty?: boolean;
  /** Stops the worker. Without it, SIGTERM and SIGINT do. */
  signal?: AbortSignal;
  /** Receives the errors that don't stop the worker: failed jobs, lost leases and outages. Default: log them. */
  onError?: (error: unknown, job?: Job) => void;
}

export interface Queue<C = any, R = any> {
  readonly name: string;
  /** Resolves to false if the queue exists. It never changes an existing queue. */
  create(settings?: QueueSettings): Promise<boolean>;
  /** Sends the job to the queue's recipient. */
  enqueue(content: C, options?: EnqueueOptions): Promise<JobHandle<R>>;
  /** Stores all jobs or none. */
  enqueueMany(contents: C[], options?: EnqueueOptions): Promise<JobHandle<R>[]>;
  /** The handle of a job that was enqueued elsewhere. `due` marks a delayed job, for a gateway. */
  job(id: number, due?: string | null): JobHandle<R>;
  status(options?: CallOptions): Promise<QueueStatus>;
  /**
   * Confirms that this worker still has the job's lease, by extending it. The worker extends leases by itself, but can
   * notice a loss late.
   *
   * Every queue of this package has it. It is optional so that a mock needs none: call `queue.extend!(job)`.
   * @throws {Rejected} If the lease is lost.
   */
  extend?(job: Job<C>): Promise<void>;
  /**
   * Runs jobs until it is stopped, through failovers and outages. A job is acknowledged if the handler returns, and
   * retried if it throws. It can run more than once.
   * @throws {Rejected} If leasing fails permanently, for example because the queue or the token is gone.
   */
  work(handler: (job: Job<C>) => R | Promise<R>, options?: WorkOptions<C>): Promise<void>;
}

export interface JobHandle<R = any> {
  readonly id: number;
  /** When a delayed job becomes available. */
  readonly due: string | null;
  /**
   * Waits for the handler's value, by default for 30 seconds. The job must be enqueued with `result`.
   * @throws {JobFailed | ResultTimeout}
   */
  result(options?: CallOptions & { timeout?: Duration }): Promise<R>;
  /**
   * Deletes the job for every queue of its recipient, even if it runs or is a dead letter. Resolves to false if the
   * job had already left the queue. Throws `Rejected` if another queue has yet to handle it, unless the handle is from
   * `enqueue`, or from `job` under the name of the job's recipient.
   *
   * Every handle of this package has it. It is optional so that a mock needs none: call `job.cancel!()`.
   */
  cancel?(options?: CallOptions): Promise<boolean>;
}

/** The argument of a handler. */
export interface Job<C = any> {
  /** The same as the `id` of its handle. */
  readonly id: number;
  readonly content: C;
  /** Starts at 1. */
  readonly attempt: number;
  readonly group: string | undefined;
  readonly attributes: Record<string, string>;
  readonly message: Message<C>;
  /**
   * Aborted when the job times out or is cancelled, its lease is lost, or the grace period ends. The job is then not
   * acknowledged, even if the handler returns.
   */
  readonly signal: AbortSignal;
}

/** An error response (RFC 9457). */
export interface Problem {
  type: string;
  title: string;
  status: number;
  detail: string;
  outcome?: string;
  field?: string;
  [extension: string]: any;
}

/** A failed call. Invalid arguments throw a `TypeError` instead. */
export class TandemError extends Error {
  constructor(message: string, details?: { problem?: Problem; cause?: unknown });
  readonly problem: Problem | undefined;
  /** The problem's name, such as `"no-such-consumer"`. */
  readonly type: string | undefined;
  readonly status: number | undefined;
  /** Whether a write may have been stored. */
  readonly outcome: "not-accepted" | "unknown";
}

/** The cluster rejected the call, or its certificate is invalid. Nothing was stored, and a retry would fail too. */
export class Rejected extends TandemError {}

/** `ifLast` is not the ID of the recipient's last message. Nothing was stored. */
export class LastDiffers extends Rejected {
  /** The ID of the recipient's last message, or 0 if it has none. */
  readonly lastId: number;
}

/** No node could serve the call in time, or the disk or the recipient is full. Nothing was stored. */
export class Unavailable extends TandemError {}

/** The write may have been stored. */
export class OutcomeUnknown extends TandemError {
  /** Repeating the write with this `key` stores no duplicate. */
  readonly key: string | undefined;
}

/** The job is a dead letter, or ended without a result. */
export class JobFailed extends TandemError {
  constructor(id: number, reason: string, attempt?: number);
  readonly reason: string;
  readonly attempt: number | undefined;
}

/** The job has not finished yet. */
export class ResultTimeout extends TandemError {}

/** Throw this in a handler to make the job a dead letter without further attempts. */
export class Fail extends Error {
  constructor(reason: string);
}

/** Throw this in a handler to retry after a delay that replaces the queue's backoff. The attempt counts. */
export class Retry extends Error {
  constructor(reason?: string, after?: Duration);
  readonly after: string | undefined;
}
