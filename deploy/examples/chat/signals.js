/** Signs of life, such as "is typing". Each is a message that expires, and its sender repeats it while it holds. */
export class Signals {
  /** @param {number} lifetime In seconds. */
  constructor(lifetime) {
    this.lifetime = lifetime;
    /** @type {Map<string, number>} When each sender's latest signal arrived. The browser's clock may be wrong. */
    this.arrivals = new Map();
  }

  /** @param {string} sender */
  record(sender) {
    this.arrivals.set(sender, performance.now());
  }

  /** @param {string} sender */
  age(sender) {
    return (performance.now() - (this.arrivals.get(sender) ?? -Infinity)) / 1000;
  }

  get senders() {
    return [...this.arrivals.keys()].filter((sender) => this.age(sender) < this.lifetime);
  }

  /**
   * Sends nothing if any tab of the sender has done so recently.
   * @param {import("tandem-client").Tandem} tandem @param {string} sender @param {string} recipient
   */
  async repeat(tandem, sender, recipient) {
    if (this.age(sender) < this.lifetime / 2) return;
    this.record(sender);
    await tandem.send(sender, recipient, { signal: true }, { expires: this.lifetime });
  }
}
