// The user's token. The console reads its scopes only to decide what to offer; the nodes enforce them.

/**
 * Browsers that block site data throw on access. Values then last only until the page is reloaded.
 * @param {"localStorage" | "sessionStorage"} name
 */
export function storage(name) {
  try {
    return window[name]
  } catch {
    return undefined
  }
}

export let token = storage("sessionStorage")?.getItem("tandem-token") ?? ""

/** @param {string} value Empty to sign out. */
export function setToken(value) {
  token = value
  storage("sessionStorage")?.setItem("tandem-token", value)
}

/** @typedef {{sub: string, scope: string[], to?: string[], tandem_prefix?: string}} Claims */

/** @returns {Claims | undefined} Undefined if the text is not a token. */
export function claims(text = token) {
  const payload = /^[\w-]+\.([\w-]+)\.[\w-]+$/.exec(text)?.[1] ?? ""
  try {
    const bytes = Uint8Array.from(atob(payload.replace(/-/g, "+").replace(/_/g, "/")), (byte) => byte.charCodeAt(0))
    const parsed = JSON.parse(new TextDecoder().decode(bytes))
    /** @type {string[]} */
    const granted = parsed.scope.map(String)
    // Each receive scope includes the read scope for the same names.
    return { ...parsed, scope: [...new Set(granted.flatMap((scope) => [scope, scope.replace(/^receive/, "read")]))] }
  } catch {
    return undefined
  }
}

/**
 * Whether the user has a scope for every name.
 * @param {string} scope
 */
export function may(scope) {
  const user = claims()
  return !user || !user.tandem_prefix && user.scope.some((granted) => granted === scope || granted === "admin")
}

/**
 * The prefix of a confined token, if the token has a scope for every name inside it.
 * @param {string} scope
 */
export const confinement = (scope) => claims()?.scope.includes(scope) ? claims()?.tandem_prefix : undefined

/**
 * A prefix for whose names the user has a scope.
 * @param {string} scope
 * @returns {string | undefined}
 */
export const prefixFor = (scope) => may(scope) ? undefined : confinement(scope) ?? namesFor(`${scope}-prefix`)[0]

/**
 * The names to which a scope is limited, such as bob for `receive:bob`.
 * @param {string} scope
 */
export function namesFor(scope) {
  const granted = may(scope) ? [] : claims()?.scope ?? []
  return granted.filter((entry) => entry.startsWith(`${scope}:`)).map((entry) => entry.slice(scope.length + 1))
}

/**
 * Whether the user has a scope for at least one name.
 * @param {string} scope
 */
export const mayAny = (scope) => may(scope) || namesFor(scope).length > 0 || !!prefixFor(scope)

/** @param {string} scope @param {string} name */
export function mayFor(scope, name) {
  const prefixes = [confinement(scope) ?? [], namesFor(`${scope}-prefix`)].flat()
  return may(scope) || namesFor(scope).includes(name) || prefixes.some((prefix) => name.startsWith(prefix))
}
