import { Signals } from "./signals.js";

/**
 * @typedef {import("tandem-client").Message} Message
 * @typedef {{message: Message, text: string, state: "sent" | "edited" | "retracted"}} Line
 */

const pageSize = 30;

/** The messages of a room or of two users. Every tab derives the same lines and the same unread count from them. */
export class Conversation {
  /** @param {import("tandem-client").Tandem} tandem @param {string} user @param {string} partner A user or room. */
  constructor(tandem, user, partner) {
    this.tandem = tandem;
    this.me = `user:${user}`;
    this.partner = partner;
    this.isRoom = partner.startsWith("room:");
    this.name = partner.replace(/^user:/, "");
    this.markerName = `seen:${user}:${this.name}`;
    this.typing = new Signals(6);
    /** @type {Map<number, Message>} By ID, because the history and the stream can overlap. */
    this.messages = new Map();
    /** The latest read marker. Its content is the last ID that the user has seen. */
    this.marker = { id: 0, content: 0 };
    /** @type {number | undefined} Where the history continues. */
    this.before = undefined;
    this.hasEarlier = true;
    this.isLoaded = false;
  }

  /** @param {Message} message Any message of the user's stream. */
  add(message) {
    const { sender, recipient, content } = message;
    if (recipient === this.partner || (sender === this.partner && recipient === this.me)) {
      if (content?.signal) return this.typing.record(sender);
      this.typing.arrivals.delete(sender);
      this.messages.set(message.id, message);
    }
    if (message.recipient === this.markerName && message.id > this.marker.id) this.marker = message;
  }

  async load() {
    const markers = this.tandem.messages({ sender: this.me, recipient: this.markerName, order: "desc", limit: 1 });
    const { value: marker } = await markers.next();
    if (marker) this.add(marker);
    await this.loadEarlier();
    this.isLoaded = true;
  }

  async loadEarlier() {
    const parties = this.isRoom ? { recipient: this.partner } : { participant: [this.me, this.partner] };
    const filter = { ...parties, order: "desc", before: this.before, limit: pageSize };
    let count = 0;
    for await (const message of this.tandem.messages(filter)) {
      this.add(message);
      this.before = message.id;
      if (typeof message.content === "string" && ++count === pageSize) return;
    }
    this.hasEarlier = false;
  }

  /** The texts in order, with their edits and retractions applied. */
  get lines() {
    /** @type {Map<number, Line>} */
    const lines = new Map();
    for (const message of [...this.messages.values()].sort((a, b) => a.id - b.id)) {
      const { id, sender, content } = message;
      if (typeof content === "string") lines.set(id, { message, text: content, state: "sent" });
      const line = lines.get(content?.edit ?? content?.retract);
      // The partner can send any content, but can't forge the sender.
      if (!line || line.message.sender !== sender || line.state === "retracted") continue;
      if (content.retract) Object.assign(line, { text: "Message retracted", state: "retracted" });
      else if (typeof content.text === "string") Object.assign(line, { text: content.text, state: "edited" });
    }
    return [...lines.values()];
  }

  get unread() {
    if (!this.isLoaded) return [];
    return this.lines.filter(({ message }) => message.sender !== this.me && message.id > this.marker.content);
  }

  async markRead() {
    const last = this.unread.pop();
    if (last) this.add(await this.tandem.send(this.me, this.markerName, last.message.id));
  }

  /** @param {string | {edit: number, text: string} | {retract: number}} content @param {string} [key] */
  send(content, key) {
    return this.tandem.send(this.me, this.partner, content, { key });
  }
}
