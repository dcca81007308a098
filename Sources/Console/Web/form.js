// Dialogs with fields for the settings of the API.
import { APIError, isProblem, request } from "./api.js"
import { h, patch } from "./dom.js"
import { alertArea, button, failure, field, input, notice, toast } from "./widgets.js"

/**
 * @typedef {object} Setting
 * @property {string} name In the API.
 * @property {string} label
 * @property {string} [hint] The default, or an example.
 * @property {"number" | "list" | "flag"} [kind] Text by default.
 * @typedef {Record<string, any>} Values
 */

/** @param {Setting[]} settings @param {Values} values */
export function controls(settings, values) {
  const inputs = settings.map(({ name, hint, kind }) => {
    if (kind === "flag") return input({ type: "checkbox", checked: values[name] === true })
    const value = [values[name] ?? ""].flat().join(", ")
    const numeric = kind === "number" && { type: "number", min: "0" }
    return input({ value, placeholder: hint, autocomplete: "off", ...numeric })
  })
  const rows = settings.map(({ label, kind }, index) =>
    kind === "flag" ? h("label", "row whole", inputs[index], label) : field(label, inputs[index]))
  function changes() {
    /** @type {Values} */
    const changed = {}
    settings.forEach(({ name, kind }, index) => {
      const { value, defaultValue, checked, defaultChecked } = inputs[index]
      if (checked !== defaultChecked) changed[name] = checked
      if (kind !== "flag" && value !== defaultValue) changed[name] = parse(value, kind)
    })
    return changed
  }
  return { rows, changes }
}

/**
 * An empty field becomes null, which restores the default.
 * @param {string} text
 * @param {Setting["kind"]} kind
 */
function parse(text, kind) {
  if (!text.trim()) return null
  if (kind === "list") return text.split(/[\s,]+/).filter(Boolean)
  return kind === "number" ? Number(text) : text
}

/**
 * The dialog stays open if the request fails, so that the user can correct it.
 * @param {string} title
 * @param {string} verb
 * @param {HTMLElement[]} fields
 * @param {() => Promise<string>} submit
 */
export function showDialog(title, verb, fields, submit) {
  const alert = alertArea()
  const confirm = h("button", "solid accent", verb)
  const dialog = h("dialog", { class: "card wide", "aria-label": title })
  const form = h("form", "stack", h("h2", "", title), h("div", "fields", ...fields), alert,
    h("div", "row", button("Cancel", () => dialog.close(), "end"), confirm))
  form.onsubmit = async (event) => {
    event.preventDefault()
    if (confirm.hasAttribute("aria-disabled")) return
    confirm.setAttribute("aria-disabled", "true")
    try {
      toast(notice("good", await submit()))
      dialog.close()
    } catch (error) {
      patch(alert, failure(error))
    } finally {
      confirm.removeAttribute("aria-disabled")
    }
  }
  dialog.onclose = () => dialog.remove()
  dialog.append(form)
  document.body.append(dialog)
  dialog.showModal()
}

/**
 * Creates a resource, but never replaces one.
 * @param {string} noun
 * @param {string} path
 * @param {Values} settings
 */
export async function create(noun, path, settings) {
  try {
    await request(path, { method: "PUT", body: JSON.stringify(settings), headers: { "If-None-Match": "*" } })
  } catch (error) {
    if (!isProblem(error, "precondition-failed")) throw error
    throw new APIError(412, `This ${noun} already exists`, "Choose another name.")
  }
}
