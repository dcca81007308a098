// JSON that never changes an integer. Node.js 18 and older browsers give a reviver no access to a number's text, so
// large integers pass through the built-in functions as marked strings.

/** It never leaves this module, so no content has it. */
const mark = `integer${Math.random()}${Math.random()}:`.replace(/\./g, "");
const markedInteger = new RegExp(`"${mark}([-+.e\\d]+)"`, "g");
/** A Number holds every integer of up to 15 digits. */
const mayHaveLargeInteger = /(^|[:,[\s])-?\d{16}/;
const escapeQuoteOrNumber = /\\.|"|-?\d[\d.eE+-]*/g;

/**
 * Like `JSON.stringify`, but writes a BigInt as an integer, and rejects the values that it would silently turn into
 * `null`, `{}` or nothing.
 * @param {unknown} body
 * @returns {string}
 */
export function encode(body) {
  const text = JSON.stringify(body, (name, value) => {
    if (typeof value === "bigint") return mark + value;
    if (typeof value === "number" && !Number.isFinite(value)) throw new TypeError(`${name} is ${value}, not JSON`);
    // Without an exponent, it would come back as a BigInt.
    if (Number.isInteger(value) && !Number.isSafeInteger(value)) return mark + value.toExponential();
    const isOpaque = ["function", "symbol"].includes(typeof value) || value?.[Symbol.toStringTag] !== undefined;
    if (isOpaque) throw new TypeError(`${name} is a ${value[Symbol.toStringTag] ?? typeof value}, not JSON`);
    return value;
  });
  return text.replace(markedInteger, "$1");
}

/**
 * Like `JSON.parse`, but an integer beyond the safe range of a Number becomes a BigInt.
 * @param {string} text
 * @returns {any}
 */
export function decode(text) {
  if (!mayHaveLargeInteger.test(text)) return JSON.parse(text);
  let isInString = false;
  const marked = text.replace(escapeQuoteOrNumber, (token) => {
    if (token === '"') isInString = !isInString;
    const isLarge = !isInString && /^-?\d{16,}$/.test(token) && !Number.isSafeInteger(Number(token));
    return isLarge ? `"${mark}${token}"` : token;
  });
  return JSON.parse(marked, (_, value) => {
    const isMarked = typeof value === "string" && value.startsWith(mark);
    return isMarked ? globalThis.BigInt(value.slice(mark.length)) : value;
  });
}
