// Draws the page. `textContent` keeps markup as text.
import { OutcomeUnknown, Unavailable } from "tandem-client";

/** @typedef {import("./conversation.js").Conversation} Conversation */
/** @typedef {import("./outbox.js").Outbox} Outbox */

/** @type {(selector: string, parent?: ParentNode) => any} */
export const find = (selector, parent = document) => parent.querySelector(selector);
export const label = (/** @type {string} */ name) => name.replace(/^(user|room):/, "");
export const isOnline = () => find("#status").textContent === "online";
const timeFormat = new Intl.DateTimeFormat([], { timeStyle: "short" });
const dayFormat = new Intl.DateTimeFormat([], { dateStyle: "medium" });
const scrolling = new IntersectionObserver(([top]) => top.isIntersecting && find("#earlier").click());

/** @param {Error} error */
export function showError(error) {
  const isOutage = error instanceof Unavailable || error instanceof OutcomeUnknown;
  find("#error").textContent = isOutage ? "There is no connection. Try again later." : error.message;
}
addEventListener("error", ({ error }) => showError(error));
addEventListener("unhandledrejection", ({ reason }) => showError(reason));

/** @param {string} state @param {Error} [cause] */
export function showStatus(state, cause) {
  Object.assign(find("#status"), { textContent: state, className: state, title: cause?.message ?? "" });
  find("#error").textContent = "";
}

/**
 * Gives a list one copy of its template for each key. It keeps those that exist, so that no click or selection is lost.
 * @param {string} name @param {(string | number)[]} keys @returns {any[]}
 */
function arrange(name, keys) {
  const list = find(`#${name}`);
  const old = new Map([...list.children].map((item) => [item.dataset.key, item]));
  const items = keys.map((key) => old.get(`${key}`) ?? find(`#${name} + template`).content.children[0].cloneNode(true));
  const kept = new Set(items);
  for (const item of old.values()) if (!kept.has(item)) item.remove();
  for (const [index, item] of items.entries()) {
    item.dataset.key = keys[index];
    if (list.children[index] !== item) list.insertBefore(item, list.children[index]);
  }
  return items;
}

/** @param {Element} item @param {Record<string, unknown>} texts By selector. */
function fill(item, texts) {
  for (const [selector, text] of Object.entries(texts)) {
    if (find(selector, item).textContent !== `${text}`) find(selector, item).textContent = text;
  }
}

/** @param {string} timestamp */
function timeOf(timestamp) {
  return timeFormat.format(new Date(timestamp));
}

/** @param {string} timestamp */
function dayOf(timestamp) {
  const date = new Date(timestamp);
  const today = new Date();
  const yesterday = new Date(today.getFullYear(), today.getMonth(), today.getDate() - 1);
  if (date.toDateString() === today.toDateString()) return "Today";
  if (date.toDateString() === yesterday.toDateString()) return "Yesterday";
  return dayFormat.format(date);
}

const timeOrDayOf = (/** @type {string} */ time) => (dayOf(time) === "Today" ? timeOf(time) : dayOf(time));

/** @param {Element} item @param {string} name @param {string[]} online */
function showName(item, name, online) {
  const letters = [...label(name)];
  const hue = letters.reduce((sum, letter) => (31 * sum + letter.charCodeAt(0)) % 360, 0);
  fill(item, { b: label(name), ".avatar": name.startsWith("room:") ? "#" : (letters[0] ?? "") });
  find(".avatar", item).style.setProperty("--hue", hue);
  find(".avatar", item).classList.toggle("online", online.includes(name));
}

/** @param {string} list @param {string[]} names @param {string[]} online */
export function showLinks(list, names, online) {
  const links = arrange(list, names);
  for (const [index, link] of links.entries()) {
    link.href = `#${encodeURIComponent(names[index])}`;
    showName(link, names[index], online);
  }
  return links;
}

/**
 * @param {Conversation[]} conversations @param {Conversation | undefined} current
 * @param {Outbox["drafts"]} drafts @param {string[]} online
 */
export function showList(conversations, current, drafts, online) {
  const rows = conversations.map(({ partner, summary, lines }) => {
    const draft = drafts.find(({ recipient }) => recipient === partner);
    const latest = summary && lines.at(-1);
    const state = draft?.refusal ? "Not sent" : "Pending";
    const preview = draft ? `${state}: ${draft.text}` : (latest?.content ?? "No messages");
    return { partner, summary, latest, preview, rank: draft ? Number.MAX_VALUE : (latest?.id ?? 0) };
  });
  rows.sort((a, b) => b.rank - a.rank);
  for (const [index, link] of showLinks("conversations", rows.map(({ partner }) => partner), online).entries()) {
    const { partner, summary, latest, preview } = rows[index];
    const unread = summary?.unread ?? 0;
    link.dataset.unread = unread > 0 && summary?.unreadIsLowerBound ? `${unread}+` : unread;
    link.ariaCurrent = partner === current?.partner;
    fill(link, { small: preview.slice(0, 200), time: latest ? timeOrDayOf(latest.timestamp) : "" });
  }
}

/** @param {Conversation} conversation @param {Outbox} outbox @param {string[]} online */
export function showConversation(conversation, outbox, online) {
  const { me, partner, lines, typing, before } = conversation;
  const isRoom = partner.startsWith("room:");
  showName(find("#partner"), partner, online);
  const days = lines.map(({ timestamp }) => dayOf(timestamp));
  for (const [index, item] of arrange("lines", lines.map(({ id }) => id)).entries()) {
    const { id, sender, content, timestamp } = lines[index];
    const newDay = days[index] === days[index - 1] ? "" : days[index];
    item.className = sender === me ? "own" : "";
    fill(item, { h3: newDay, p: content, b: isRoom && sender !== me ? label(sender) : "", time: timeOf(timestamp) });
    find(".retract", item).onclick = () => conversation.retract(id);
  }
  const drafts = outbox.drafts.filter(({ recipient }) => recipient === partner);
  for (const [index, item] of arrange("drafts", drafts.map(({ key }) => key)).entries()) {
    const { key, text, refusal } = drafts[index];
    fill(item, { p: text.slice(0, 10_000), small: refusal ? `Not sent: ${refusal}` : "pending" });
    find("button", item).hidden = !refusal;
    find("button", item).onclick = () => outbox.remove(key);
  }
  const typists = typing.senders.filter((sender) => sender !== me).map(label);
  find("#typing").textContent = typists.length ? `${typists.join(", ")} ${typists[1] ? "are" : "is"} typing…` : "";
  find("#leave").hidden = !isRoom;
  // The history is loaded only once the stream has its position, so that no message falls between the two.
  find("#earlier").hidden = before === 1 || !isOnline();
  // Check again, because the top may still be in view.
  scrolling.disconnect();
  scrolling.takeRecords();
  scrolling.observe(find("#earlier"));
}
