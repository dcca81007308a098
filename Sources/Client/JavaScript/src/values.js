// Checks arguments, and converts them to the API's notation.

/**
 * @param {boolean} isValid
 * @param {string} rule
 */
export function check(isValid, rule) {
  if (!isValid) throw new TypeError(rule);
}

/**
 * Ignoring a misspelt option would change the meaning of a call.
 * @param {object} options
 * @param {string[]} known
 */
export function checkOptions(options, known) {
  const choices = known.join(", ");
  check(typeof options === "object" && options !== null, `the options must be an object with any of: ${choices}`);
  const unknown = Object.keys(options).find((name) => !known.includes(name));
  check(unknown === undefined, `unknown option ${unknown}; use any of: ${choices}`);
}

/** @type {Record<string, number>} */
const unitSeconds = { ms: 0.001, s: 1, m: 60, h: 3600, d: 86400 };
const durationRule = 'must be a number of seconds, 0 or more, or a text such as "10m"';

/**
 * @param {string} name
 * @param {unknown} value
 * @returns {number}
 */
export function seconds(name, value) {
  if (typeof value === "string" && /^(\d+(\.\d+)?(ms|s|m|h|d))+$/.test(value)) {
    const parts = [...value.matchAll(/([\d.]+)([a-z]+)/g)];
    return parts.reduce((sum, [, count, unit]) => sum + Number(count) * unitSeconds[unit], 0);
  }
  check(typeof value === "number" && value >= 0, `${name} ${durationRule}`);
  return Number(value);
}

/**
 * Text is left to the cluster to check, because some fields also accept a time.
 * @param {string} name
 * @param {unknown} value
 * @returns {string}
 */
export function duration(name, value) {
  if (typeof value === "string") return value;
  check(Number.isFinite(value), `${name} ${durationRule}`);
  return `${Math.ceil(1000 * seconds(name, value))}ms`;
}

/**
 * An optional time, or a duration from now.
 * @param {string} name
 * @param {unknown} value
 * @returns {string | undefined}
 */
export function time(name, value) {
  if (value === undefined || value === null) return undefined;
  if (!(value instanceof Date)) return duration(name, value);
  check(!Number.isNaN(value.getTime()), `${name} is an invalid Date`);
  return value.toISOString();
}

/**
 * @param {string} path
 * @param {Record<string, unknown>} parameters
 * @returns {string}
 */
export function target(path, parameters) {
  const query = new URLSearchParams();
  for (const [name, values] of Object.entries(parameters)) {
    // Without its parameter, a filter would match every message.
    check(!Array.isArray(values) || values.length > 0, `${name} must not be an empty list`);
    for (const value of [values ?? []].flat()) query.append(name, value instanceof Date ? value.toJSON() : `${value}`);
  }
  // The server refuses a name that starts with +, which is how URLSearchParams writes a space.
  return `${path}?${query.toString().replaceAll("+", "%20")}`;
}
