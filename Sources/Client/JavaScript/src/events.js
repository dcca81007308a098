/** Parses server-sent events, however their bytes are split. Tandem writes each field on one line. */
export class EventReader {
  constructor() {
    this.decoder = new TextDecoder();
    /** The incomplete last line. It is never searched again, because a large message arrives in many chunks. */
    this.line = "";
    /** @type {Record<string, string>} */
    this.fields = {};
  }

  /**
   * @param {Uint8Array} chunk
   * @returns {Generator<Record<string, string>, void>} the fields of each event that the chunk completes
   */
  *read(chunk) {
    const [first, ...others] = this.decoder.decode(chunk, { stream: true }).split("\n");
    this.line += first;
    for (const next of others) {
      const { line, fields } = this;
      this.line = next;
      const field = /^(\w+): ?/.exec(line);
      if (field) fields[field[1]] = line.slice(field[0].length);
      if (line !== "") continue;
      this.fields = {};
      yield fields;
    }
  }
}
