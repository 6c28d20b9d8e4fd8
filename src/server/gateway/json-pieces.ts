// Splits chunked JSON input into top-level values. A request body may hold several values, or an endless stream of
// them.

const QUOTE = 0x22;
const COMMA = 0x2c;
const BACKSLASH = 0x5c;
const isSpace = (byte: number): boolean => byte === 0x20 || byte === 0x0a || byte === 0x0d || byte === 0x09;
const isOpening = (byte: number): boolean => byte === 0x7b || byte === 0x5b;
const isClosing = (byte: number): boolean => byte === 0x7d || byte === 0x5d;

/** Finds only the boundaries of values. The parser validates them later. */
export class JsonSplitter {
  /** Chunks of the value that is not complete yet. */
  #pieces: Buffer[] = [];
  #bytes = 0;
  #depth = 0;
  #inString = false;
  #isEscaped = false;
  #hasBegun = false;
  #items = 0;

  /** Buffered bytes of the incomplete value. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Returns the approximate number of objects, arrays and elements seen since the last call. */
  takeItems(): number {
    const items = this.#items;
    this.#items = 0;
    return items;
  }

  /** Returns the text of each value that ends in `chunk`. */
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
    // White space between values is not buffered, because a client may send it as a keep-alive.
    if (this.#hasBegun) this.#hold(chunk.subarray(start));
    return values;
  }

  /** Returns the unterminated value at the end of the input, if any: a bare number, or a truncated value. */
  rest(): string | undefined {
    return this.#hasBegun ? this.#take() : undefined;
  }

  /** Forgets the incomplete value. */
  discard(): void {
    this.#pieces = [];
    this.#bytes = 0;
    this.#depth = 0;
    this.#inString = false;
    this.#hasBegun = false;
  }

  /** Returns the index of the string's closing quote, or the length of `chunk` if the string continues. */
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
    this.discard();
    return whole.toString();
  }
}
