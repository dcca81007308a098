// The page: one stream for all of a user's conversations. See docs/use/chat.md.
import { Rejected, Tandem } from "tandem-client";
import { Conversation } from "./conversation.js";

/** @type {(selector: string, parent?: ParentNode) => any} */
const find = (selector, parent = document) => parent.querySelector(selector);
const showError = (/** @type {Error} */ error) => (find("#error").textContent = error.message);
addEventListener("error", ({ error }) => showError(error));
addEventListener("unhandledrejection", ({ reason }) => showError(reason));

const user = new URLSearchParams(location.search).get("user") ?? "alice";
const { nodes, contacts } = await fetchSession();
const tandem = new Tandem({ url: nodes, token: async () => (await fetchSession()).token });
const conversations = contacts.map((contact) => new Conversation(tandem, user, contact));
const current = () => conversations[contacts.indexOf(location.hash.slice(1))] ?? conversations[0];

/** @returns {Promise<{nodes: string, contacts: string[], token: string}>} */
async function fetchSession() {
  const response = await fetch(`/session/${encodeURIComponent(user)}`);
  // `Rejected` ends the subscription. Any other error is retried.
  if (response.status === 401) throw new Rejected("You are signed out.");
  return response.json();
}

function render() {
  for (const [index, conversation] of conversations.entries()) {
    const link = find("nav").children[index];
    const count = conversation.unread.length;
    // A new tab has loaded only one page of the history.
    link.dataset.unread = count > 20 ? "20+" : count;
    link.ariaCurrent = conversation === current();
  }
  find("#earlier").hidden = !current().isLoaded || !current().hasEarlier;
  const list = find("ol");
  for (const [index, { message, text, state }] of current().lines.entries()) {
    const item = document.getElementById(`${message.id}`) ?? list.insertBefore(newItem(message), list.children[index]);
    item.className = message.sender === current().me ? `own ${state}` : state;
    // `textContent` keeps markup as text.
    if (find("p", item).textContent !== text) find("p", item).textContent = text;
  }
}

/** @param {import("tandem-client").Message} message */
function newItem({ id, timestamp }) {
  const item = find("li", find("template").content).cloneNode(true);
  item.id = id;
  find("time", item).textContent = new Date(timestamp).toLocaleTimeString([], { timeStyle: "short" });
  find(".retract", item).onclick = () => current().send({ retract: id });
  find(".edit", item).onclick = async () => {
    const text = prompt("Edit your message", find("p", item).textContent);
    if (text) await current().send({ edit: id, text });
  };
  return item;
}

/** Loads what is missing, and marks what the user sees as read. The next round retries after an error. */
async function refresh() {
  try {
    if (find("#status").textContent !== "online") return;
    await Promise.all(conversations.map((conversation) => conversation.isLoaded || conversation.load()));
    render();
    if (!document.hidden) await current().markRead();
  } finally {
    setTimeout(refresh, current().isLoaded ? 1000 : 100);
  }
}

/** @param {string} state @param {Error} [cause] */
function showStatus(state, cause) {
  Object.assign(find("#status"), { textContent: state, className: state, title: cause?.message ?? "" });
  if (!find("input").value) find("#error").textContent = "";
}

find("input").oninput = () => delete find("input").dataset.key;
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
addEventListener("hashchange", () => {
  find("ol").replaceChildren();
  render();
});

find("h1").textContent = user;
for (const name of contacts) {
  find("nav").append(Object.assign(document.createElement("a"), { href: `#${name}`, textContent: name }));
}
render();
refresh();

// The history is loaded only after `onOpen`, so that no message falls between it and the stream.
const subscription = tandem.subscribe({
  participant: `user:${user}`,
  after: "latest",
  onOpen: () => showStatus("online"),
  onError: (error) => showStatus("offline", error),
});
try {
  for await (const message of subscription) {
    for (const conversation of conversations) conversation.add(message);
    render();
  }
} finally {
  showStatus("disconnected");
}
