// The page: one list and one stream for all of a user's conversations and rooms. See docs/use/chat.md.
import { Rejected, Tandem, TandemError } from "tandem-client";
import { Conversation } from "./conversation.js";
import { Outbox } from "./outbox.js";
import { Signals } from "./signals.js";
import { find, isOnline, label, showConversation, showError, showLinks, showList, showStatus } from "./view.js";

const user = new URLSearchParams(location.search).get("user") ?? "alice";
const me = `user:${user}`;
const markerPrefix = `seen:${user}:`;
const sessionPath = `/session/${encodeURIComponent(user)}`;
const session = await fetchSession();
// The first token comes with the session.
const tokens = [session.token];
const tandem = new Tandem({ url: session.nodes, token: () => tokens.pop() ?? renewToken() });
const outbox = new Outbox(tandem, me);
const presence = new Signals(60);
/** @type {Map<string, Conversation>} By partner or room. */
const conversations = new Map();
let pageCount = 1;
let hasNextPage = false;
let isListOutdated = false;
let isFrameRequested = false;
/** Ends the stream when the user's rooms change. */
let restart = new AbortController();
/** @type {number | undefined} Where the stream continues. */
let position;

/** @returns {Promise<{nodes: string, contacts: string[], rooms: string[], token: string}>} */
async function fetchSession() {
  const response = await fetch(sessionPath);
  // `Rejected` ends the subscription. Any other error is retried.
  if (response.status === 401) throw new Rejected("You are signed out.");
  if (!response.ok) throw new Error(`The server responded with ${response.status}.`);
  return response.json();
}

async function renewToken() {
  const { rooms, token } = await fetchSession();
  if (String(rooms) !== String(session.rooms)) restart.abort();
  session.rooms = rooms;
  return token;
}

/** @param {string} name A room, or a user with or without "user:". */
function open(name) {
  const partner = /^(room|user):/.test(name) ? name : `user:${name}`;
  const conversation = conversations.get(partner) ?? new Conversation(tandem, me, partner);
  conversations.set(partner, conversation);
  return conversation;
}

const mayUse = (/** @type {string} */ name) => !name.startsWith("room:") || session.rooms.includes(name);

/** The conversation that the URL names, if any. */
function current() {
  const name = decodeURIComponent(location.hash.slice(1));
  return name && mayUse(name) ? open(name) : undefined;
}

/** All changes until the next frame share one redraw. */
function render() {
  if (!isFrameRequested) requestAnimationFrame(draw);
  isFrameRequested = true;
}

function draw() {
  isFrameRequested = false;
  const { drafts } = outbox;
  const shown = current();
  const online = presence.senders;
  const withTexts = [...conversations.keys()].filter((name) => open(name).summary);
  // The list lacks the rooms without a text, so they follow its last page.
  const rooms = hasNextPage ? [] : session.rooms;
  const names = new Set([...withTexts, ...rooms, ...drafts.map(({ recipient }) => recipient)]);
  showList([...names].filter(mayUse).map(open), shown, drafts, online);
  showLinks("contacts", session.contacts.map((contact) => `user:${contact}`), online);
  find("#more").hidden = !hasNextPage;
  document.body.classList.toggle("open", shown !== undefined);
  if (shown) showConversation(shown, outbox, online);
}

async function loadList() {
  const filter = { participant: me, recipient: session.rooms, attributes: { kind: "text" }, signal: restart.signal };
  const pages = [];
  /** @type {number | undefined} */
  let before;
  do {
    pages.push(await tandem.conversations({ ...filter, partnerPrefix: "user:", markerPrefix, before }));
    before = pages[pages.length - 1].next;
  } while (before && pages.length < pageCount);
  const summaries = pages.flatMap((page) => page.conversations);
  for (const conversation of conversations.values()) {
    const isListed = summaries.some(({ name }) => name === conversation.partner);
    if (conversation.summary && !isListed) conversation.update(undefined, pages[0].position);
  }
  for (const summary of summaries) {
    open(summary.name).update(summary, pages[0].position);
    outbox.confirm(summary.latest);
  }
  position ??= pages[0].position;
  hasNextPage = before !== undefined;
  render();
}

/** @param {import("tandem-client").Message} message */
function receive(message) {
  const { sender, recipient, content } = message;
  const partner = recipient === me ? sender : recipient;
  if (recipient.startsWith("online:")) {
    presence.record(sender);
  } else if (recipient.startsWith(markerPrefix)) {
    isListOutdated = true;
  } else if (/^(room|user):/.test(partner)) {
    open(partner).add(message);
    outbox.confirm(message);
    isListOutdated ||= !content?.signal;
  }
}

async function follow() {
  await loadList();
  const { signal } = restart;
  const contacts = session.contacts.map((contact) => `online:${contact}`);
  const storedSignals = contacts.length > 0 ? tandem.messages({ recipient: contacts, signal }) : [];
  for await (const message of storedSignals) receive(message);
  const events = {
    onOpen: () => {
      showStatus("online");
      isListOutdated = true;
    },
    onError: (/** @type {Error} */ error) => showStatus("offline", error),
    onGap: () => (isListOutdated = true),
  };
  const filter = { participant: me, recipient: [...session.rooms, ...contacts], after: position };
  for await (const message of tandem.subscribe({ ...filter, ...events, signal })) {
    position = message.id;
    receive(message);
    render();
  }
}

/** Catches up, and tells others what the user sees. The next round retries after an error. */
async function refresh() {
  render();
  if (!isOnline()) return;
  outbox.send().catch(console.warn);
  if (isListOutdated) {
    isListOutdated = false;
    await loadList().catch(() => (isListOutdated = true));
  }
  if (document.hidden) return;
  const summary = current()?.summary;
  // The column is reversed, so its end is at 0. Zooming can leave a small offset.
  const isScrolledUp = find("main").scrollTop < -8;
  if (summary?.unread && !isScrolledUp) {
    receive(await tandem.send(me, markerPrefix + summary.name.replace(/^user:/, ""), summary.latest.id));
  }
  await presence.repeat(tandem, me, `online:${user}`);
}

find("h1").textContent = label(me);
addEventListener("hashchange", () => {
  render();
  find("input").value = current()?.input ?? "";
  find("main").scrollTop = 0;
});
find("#new").onclick = () => find("dialog").showModal();
find("dialog").onclick = () => find("dialog").close();
find("input").oninput = () => {
  const conversation = current();
  if (!conversation) return;
  conversation.input = find("input").value;
  // A lost signal is no reason to alarm the user.
  conversation.typing.repeat(tandem, me, conversation.partner).catch(console.warn);
};
find("form").onsubmit = (/** @type {Event} */ event) => {
  event.preventDefault();
  const conversation = current();
  const isBlank = find("input").value.trim() === "";
  if (!conversation || isBlank) return;
  outbox.add(conversation.partner, find("input").value);
  conversation.input = "";
  find("input").value = "";
  find("main").scrollTop = 0;
  render();
  outbox.send().then(render, console.warn);
};
find("#earlier").onclick = async () => {
  const conversation = current();
  if (!conversation || conversation.isLoading) return;
  conversation.isLoading = true;
  // Until the page is drawn, the top is still in view, and would load another.
  await conversation.loadEarlier().then(draw, console.warn);
  conversation.isLoading = false;
};
find("#more").onclick = () => {
  pageCount += 1;
  isListOutdated = true;
};
find("#leave").onclick = async () => {
  const response = await fetch(`${sessionPath}/${location.hash.slice(1)}`, { method: "DELETE" });
  if (!response.ok) showError(new Error("You can't leave the room now. Try again."));
};

const repeat = () => refresh().catch(console.warn).then(() => setTimeout(repeat, 500));
repeat();
for (;;) {
  try {
    await follow();
  } catch (error) {
    const isOutage = error instanceof TandemError && !(error instanceof Rejected);
    if (!restart.signal.aborted) showStatus(isOutage ? "offline" : "disconnected", /** @type {Error} */ (error));
    if (!restart.signal.aborted && !isOutage) throw error;
  }
  restart = new AbortController();
}
