// The page: one stream for all of a user's conversations and rooms. See docs/use/chat.md.
import { Rejected, Tandem } from "tandem-client";
import { Conversation } from "./conversation.js";
import { Signals } from "./signals.js";

/** @type {(selector: string, parent?: ParentNode) => any} */
const find = (selector, parent = document) => parent.querySelector(selector);
const showError = (/** @type {Error} */ error) => (find("#error").textContent = error.message);
addEventListener("error", ({ error }) => showError(error));
addEventListener("unhandledrejection", ({ reason }) => showError(reason));

const user = new URLSearchParams(location.search).get("user") ?? "alice";
const me = `user:${user}`;
const sessionPath = `/session/${encodeURIComponent(user)}`;
const session = await fetchSession();
const tandem = new Tandem({ url: session.nodes, token: renewToken });
const presenceNames = session.contacts.map((contact) => `online:${contact}`);
const presence = new Signals(60);
let isPresenceLoaded = false;
/** Ends the stream when the user's rooms change. */
let restart = new AbortController();
/** @type {number | undefined} The last ID from the stream. */
let position;
/** @type {Conversation[]} */
let conversations = [];
const current = () => conversations.find(({ name }) => location.hash === `#${encodeURI(name)}`) ?? conversations[0];
const label = (/** @type {string} */ name) => name.replace(/^user:/, "").replace(/^room:/, "# ");

/** @returns {Promise<{nodes: string, contacts: string[], rooms: string[], token: string}>} */
async function fetchSession() {
  const response = await fetch(sessionPath);
  // `Rejected` ends the subscription. Any other error is retried.
  if (response.status === 401) throw new Rejected("You are signed out.");
  return response.json();
}

async function renewToken() {
  const { rooms, token } = await fetchSession();
  if (String(rooms) !== String(session.rooms)) restart.abort();
  session.rooms = rooms;
  return token;
}

function updateConversations() {
  // A stream without a position starts at the latest message again, so the history must be loaded again too.
  const kept = position === undefined ? [] : conversations;
  conversations = [...session.contacts.map((contact) => `user:${contact}`), ...session.rooms].map(
    (partner) => kept.find((old) => old.partner === partner) ?? new Conversation(tandem, user, partner),
  );
  const links = conversations.map(({ name }) => ({ href: `#${encodeURI(name)}`, textContent: label(name) }));
  find("nav").replaceChildren(...links.map((link) => Object.assign(document.createElement("a"), link)));
  showConversation();
}

function showConversation() {
  find("ol").replaceChildren();
  find("#leave").hidden = !current().isRoom;
  find("nav").children[conversations.indexOf(current())].scrollIntoView({ block: "nearest" });
  render();
}

function render() {
  for (const [index, conversation] of conversations.entries()) {
    const link = find("nav").children[index];
    const count = conversation.unread.length;
    // A new tab has loaded only one page of the history.
    link.dataset.unread = count > 20 ? "20+" : count;
    link.ariaCurrent = conversation === current();
    link.classList.toggle("online", presence.senders.includes(conversation.partner));
  }
  const typists = current().typing.senders.filter((sender) => sender !== me).map(label);
  find("#typing").textContent = typists.length ? `${typists.join(", ")} ${typists[1] ? "are" : "is"} typing…` : "";
  find("#earlier").hidden = !current().isLoaded || !current().hasEarlier;
  const list = find("ol");
  for (const [index, { message, text, state }] of current().lines.entries()) {
    const item = document.getElementById(`${message.id}`) ?? list.insertBefore(newItem(message), list.children[index]);
    item.className = message.sender === me ? `own ${state}` : state;
    // `textContent` keeps markup as text.
    if (find("p", item).textContent !== text) find("p", item).textContent = text;
  }
}

/** @param {import("tandem-client").Message} message */
function newItem({ id, sender, timestamp }) {
  const item = find("li", find("template").content).cloneNode(true);
  item.id = id;
  find("b", item).textContent = current().isRoom && sender !== me ? label(sender) : "";
  find("time", item).textContent = new Date(timestamp).toLocaleTimeString([], { timeStyle: "short" });
  find(".retract", item).onclick = () => current().send({ retract: id });
  find(".edit", item).onclick = async () => {
    const text = prompt("Edit your message", find("p", item).textContent);
    if (text) await current().send({ edit: id, text });
  };
  return item;
}

async function loadPresence() {
  for await (const { sender } of tandem.messages({ recipient: presenceNames })) presence.record(sender);
  isPresenceLoaded = true;
}

/** Loads what is missing, and tells others what the user sees. The next round retries after an error. */
async function refresh() {
  try {
    if (find("#status").textContent !== "online") return;
    await Promise.all(conversations.map((conversation) => conversation.isLoaded || conversation.load()));
    if (!isPresenceLoaded) await loadPresence();
    render();
    if (!document.hidden) await Promise.all([current().markRead(), presence.repeat(tandem, me, `online:${user}`)]);
  } finally {
    setTimeout(refresh, current().isLoaded ? 1000 : 100);
  }
}

/** @param {string} state @param {Error} [cause] */
function showStatus(state, cause) {
  Object.assign(find("#status"), { textContent: state, className: state, title: cause?.message ?? "" });
  if (!find("input").value) find("#error").textContent = "";
}

find("input").oninput = () => {
  delete find("input").dataset.key;
  // A lost signal is no reason to alarm the user.
  current().typing.repeat(tandem, me, current().partner).catch(console.warn);
};
find("#leave").onclick = async () => {
  const response = await fetch(`${sessionPath}/${encodeURIComponent(current().partner)}`, { method: "DELETE" });
  if (!response.ok) throw new Error("You can't leave the room now. Try again.");
};
find("form").onsubmit = async (/** @type {Event} */ event) => {
  event.preventDefault();
  const input = find("input");
  if (input.readOnly) return;
  input.readOnly = true;
  try {
    // The message appears once the stream delivers it, so that all tabs have the same order.
    await current().send(input.value, input.dataset.key);
    input.value = "";
    find("#error").textContent = "";
    find("main").scrollTop = 0;
  } catch (/** @type {any} */ error) {
    // The message may have been stored. With the same key, sending it again makes no duplicate.
    if (error.key) input.dataset.key = error.key;
    showError(error);
  }
  input.readOnly = false;
};
const scrolling = new IntersectionObserver(([top]) => top.isIntersecting && find("#earlier").click());
scrolling.observe(find("#earlier"));
find("#earlier").onclick = async () => {
  await current().loadEarlier();
  render();
  // Check again, because the top may still be in view.
  scrolling.disconnect();
  scrolling.observe(find("#earlier"));
};
addEventListener("hashchange", showConversation);

find("h1").textContent = user;
updateConversations();
refresh();

async function follow() {
  // The history is loaded only after `onOpen`, so that no message falls between it and the stream.
  const subscription = tandem.subscribe({
    participant: me,
    recipient: [...session.rooms, ...presenceNames],
    after: position ?? "latest",
    signal: restart.signal,
    onOpen: () => showStatus("online"),
    onError: (error) => showStatus("offline", error),
  });
  for await (const message of subscription) {
    position = message.id;
    if (message.recipient.startsWith("online:")) presence.record(message.sender);
    for (const conversation of conversations) conversation.add(message);
    render();
  }
}

try {
  for (;;) {
    await follow();
    restart = new AbortController();
    showStatus("connecting");
    updateConversations();
  }
} finally {
  showStatus("disconnected");
}
