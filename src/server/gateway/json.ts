// A JSON parser for the protobuf mapping. Numbers keep their digits, whereas JSON.parse rounds above 2^53. Objects are
// Maps, so no property name has a special meaning.

/** A number as its source text. */
export class JsonNumber {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

export type Json = null | boolean | string | JsonNumber | Json[] | JsonObject;
/** If a name occurs twice, the last value wins. */
export interface JsonObject extends Map<string, Json> {}

/** Maximum nesting depth, which prevents a stack overflow. No valid request comes close to it. */
export const JSON_DEPTH_MAX = 500;

const SPACE = /[ \t\r\n]*/y;
const NUMBER = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/y;
const WORDS: readonly (readonly [string, Json])[] = [
  ['null', null],
  ['true', true],
  ['false', false],
];

class JsonReader {
  readonly #text: string;
  #at = 0;
  #depth = 0;

  constructor(text: string) {
    this.#text = text;
  }

  /** Parses the first value. Returns undefined if the text is only white space. */
  first(): Json | undefined {
    this.#match(SPACE);
    return this.#at === this.#text.length ? undefined : this.#value();
  }

  #value(): Json {
    const next = this.#text[this.#at];
    if (next === '"') return this.#string();
    if (next === '{' || next === '[') {
      if (++this.#depth > JSON_DEPTH_MAX) throw new SyntaxError(`JSON is nested more than ${JSON_DEPTH_MAX} deep`);
      const value = next === '{' ? this.#object() : this.#array();
      this.#depth--;
      return value;
    }
    const number = this.#match(NUMBER);
    if (number !== '') return new JsonNumber(number);
    for (const [word, value] of WORDS) {
      if (!this.#text.startsWith(word, this.#at)) continue;
      this.#at += word.length;
      return value;
    }
    return this.#unexpected('a value');
  }

  #object(): JsonObject {
    const members: JsonObject = new Map();
    this.#items('}', () => {
      if (this.#text[this.#at] !== '"') this.#unexpected('a name in double quotes');
      const name = this.#string();
      this.#match(SPACE);
      if (this.#text[this.#at] !== ':') this.#unexpected('":"');
      this.#at++;
      this.#match(SPACE);
      members.set(name, this.#value());
    });
    return members;
  }

  #array(): Json[] {
    const elements: Json[] = [];
    this.#items(']', () => elements.push(this.#value()));
    return elements;
  }

  /** Consumes a bracketed, comma-separated list including both brackets, and calls `item` to parse each element. */
  #items(closing: string, item: () => void): void {
    this.#at++;
    this.#match(SPACE);
    if (this.#text[this.#at] !== closing) {
      for (;;) {
        item();
        this.#match(SPACE);
        if (this.#text[this.#at] !== ',') break;
        this.#at++;
        this.#match(SPACE);
      }
      if (this.#text[this.#at] !== closing) this.#unexpected(`"," or "${closing}"`);
    }
    this.#at++;
  }

  #string(): string {
    const start = this.#at;
    let end = start;
    do {
      end = this.#text.indexOf('"', end + 1);
      if (end < 0) throw new SyntaxError('JSON ends inside a string');
    } while (this.#isEscaped(end));
    this.#at = end + 1;
    try {
      return JSON.parse(this.#text.slice(start, end + 1));
    } catch {
      throw new SyntaxError(`JSON has a control character or an unknown escape in the string at position ${start}`);
    }
  }

  #isEscaped(quote: number): boolean {
    let before = quote - 1;
    while (this.#text[before] === '\\') before--;
    return (quote - before) % 2 === 0;
  }

  #match(pattern: RegExp): string {
    pattern.lastIndex = this.#at;
    const found = pattern.exec(this.#text)?.[0] ?? '';
    this.#at += found.length;
    return found;
  }

  #unexpected(wanted: string): never {
    const found = this.#text[this.#at];
    if (found === undefined) throw new SyntaxError(`JSON ends where ${wanted} is expected`);
    throw new SyntaxError(`JSON has ${JSON.stringify(found)} at position ${this.#at}, where ${wanted} is expected`);
  }
}

/**
 * Parses the first value of `text` and ignores the rest. Returns undefined if there is only white space. Throws
 * SyntaxError.
 */
export const readJson = (text: string): Json | undefined => new JsonReader(text).first();
