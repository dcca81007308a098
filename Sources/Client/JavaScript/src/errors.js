import { duration } from "./values.js";

/**
 * Names a class, and lets `instanceof` accept the errors of another copy of this module. Older versions of Node.js load
 * one copy for `import` and one for `require`.
 * @param {Function} type
 * @param {string} name A literal, because minifiers rename classes.
 */
function register(type, name) {
  const brand = Symbol.for(`tandem-client.${name}`);
  Object.assign(type.prototype, { name, [brand]: true });
  Object.defineProperty(type, Symbol.hasInstance, {
    value(/** @type {unknown} */ error) {
      // An application's subclass inherits this method.
      return this === type ? brand in Object(error) : Function.prototype[Symbol.hasInstance].call(this, error);
    },
  });
}

export class TandemError extends Error {
  /**
   * @param {string} message
   * @param {{problem?: import("../tandem-client").Problem, cause?: unknown, status?: number}} details
   */
  constructor(message, { problem, cause, status } = {}) {
    super(message, cause === undefined ? {} : { cause });
    this.problem = problem;
    this.type = problem?.type.split("/").pop();
    this.status = problem?.status ?? status;
    /** @type {"not-accepted" | "unknown"} */
    this.outcome = this instanceof OutcomeUnknown ? "unknown" : "not-accepted";
  }
}
register(TandemError, "TandemError");

export class Rejected extends TandemError {}
register(Rejected, "Rejected");

export class LastDiffers extends Rejected {
  /** @returns {number} */
  get lastId() {
    return this.problem?.lastId;
  }
}
register(LastDiffers, "LastDiffers");

export class Unavailable extends TandemError {}
register(Unavailable, "Unavailable");

export class OutcomeUnknown extends TandemError {
  /**
   * @param {string} message
   * @param {{problem?: import("../tandem-client").Problem, cause?: unknown, key?: string}} details
   */
  constructor(message, details = {}) {
    super(message, details);
    this.key = details.key;
  }
}
register(OutcomeUnknown, "OutcomeUnknown");

export class ResultTimeout extends TandemError {}
register(ResultTimeout, "ResultTimeout");

export class JobFailed extends TandemError {
  /**
   * @param {number} id
   * @param {string} reason
   * @param {number} [attempt]
   */
  constructor(id, reason, attempt) {
    super(`job ${id} failed: ${reason}`);
    this.reason = reason;
    this.attempt = attempt;
  }
}
register(JobFailed, "JobFailed");

export class Fail extends Error {}
register(Fail, "Fail");

export class Retry extends Error {
  /**
   * @param {string} reason
   * @param {number | string} [after]
   */
  constructor(reason = "retry requested", after) {
    super(reason);
    // A delay that is computed from a point in time is negative once that time has passed.
    const delay = typeof after === "number" ? Math.max(after, 0) : after;
    this.after = delay === undefined ? undefined : duration("after", delay);
  }
}
register(Retry, "Retry");
