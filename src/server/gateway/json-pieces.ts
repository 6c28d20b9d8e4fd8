// Where each value ends in JSON that comes in pieces: several may stand in one request, and a stream of them has no end.

const QUOTE = 0x22;
const COMMA = 0x2c;
const BACKSLASH = 0x5c;
const isSpace = (byte: number): boolean => byte === 0x20 || byte === 0x0a || byte === 0x0d || byte === 0x09;
const isOpening = (byte: number): boolean => byte === 0x7b || byte === 0x5b;
const isClosing = (byte: number): boolean => byte === 0x7d || byte === 0x5d;

/** Finds the ends only: whether a value is right is its reader's business. */
export class JsonPieces {
  /** Of the value that has not ended. */
  #pieces: Buffer[] = [];
  #bytes = 0;
  #depth = 0;
  #inString = false;
  #isEscaped = false;
  #hasBegun = false;
  #items = 0;

  /** Bytes that are held. */
  get bytes(): number {
    return this.#bytes;
  }

  /** About how many objects, lists and elements were seen since the last call. */
  takeItems(): number {
    const items = this.#items;
    this.#items = 0;
    return items;
  }

  /** Texts of the values that end in `chunk`. */
  push(chunk: Buffer): string[] {
    const values: string[] = [];
    let start = 0;
    const cut = (end: number): void => {
      this.#hold(chunk.subarray(start, end));
      values.push(this.#take());
      start = end;
    };
    for (let at = 0; at < chunk.length; at++) {
      if (this.#inString) {
        at = this.#endOfString(chunk, at);
        if (!this.#inString && this.#depth === 0) cut(at + 1);
        continue;
      }
      const byte = chunk[at] as number;
      if (isSpace(byte)) {
        if (this.#hasBegun && this.#depth === 0) cut(at);
        continue;
      }
      this.#hasBegun = true;
      if (byte === COMMA || isOpening(byte)) this.#items++;
      if (byte === QUOTE) this.#inString = true;
      else if (isOpening(byte)) this.#depth++;
      else if (isClosing(byte) && --this.#depth <= 0) cut(at + 1);
    }
    // White space between values is nothing to keep: a caller may send it to show that it is alive.
    if (this.#hasBegun) this.#hold(chunk.subarray(start));
    return values;
  }

  /** What has begun and not ended: a lone number, or a value that was cut short. */
  rest(): string | undefined {
    return this.#hasBegun ? this.#take() : undefined;
  }

  /** The place of the quote that ends the string, or the end of `chunk`. */
  #endOfString(chunk: Buffer, from: number): number {
    let at = from;
    let quote = -1;
    while (at < chunk.length) {
      if (this.#isEscaped) {
        this.#isEscaped = false;
        at++;
        continue;
      }
      if (quote < at) quote = chunk.indexOf(QUOTE, at);
      if (quote < 0) quote = chunk.length;
      const backslash = chunk.subarray(at, quote).indexOf(BACKSLASH);
      if (backslash < 0) {
        this.#inString = quote === chunk.length;
        return quote;
      }
      this.#isEscaped = true;
      at += backslash + 1;
    }
    return at;
  }

  #hold(piece: Buffer): void {
    if (piece.length === 0) return;
    this.#pieces.push(piece);
    this.#bytes += piece.length;
  }

  #take(): string {
    const [only] = this.#pieces;
    const whole = this.#pieces.length === 1 && only !== undefined ? only : Buffer.concat(this.#pieces);
    this.#pieces = [];
    this.#bytes = 0;
    this.#depth = 0;
    this.#inString = false;
    this.#hasBegun = false;
    return whole.toString();
  }
}
