// The stored form of an input or a value whose shape has versions. It holds one JSON value for each version that its writer could make.
//
// Invariant: a reader gets a value of its own version, converted from an older one if need be, or an error. It never takes one for another.

import { messageOf } from '../../../base/callbacks.js';
import { jsonCopy } from '../../../base/storable.js';
import type { StoredForm } from '../../../collection/codec.js';

const FORMS = 'hexkeep.forms';
const START = `{${JSON.stringify(FORMS)}:`;

export interface Form {
  readonly version: number;
  readonly value?: unknown;
}

/** The conversions between `version` and the one before it. */
export interface Step {
  readonly version: number;
  readonly up?: ((former: never) => unknown) | undefined;
  readonly down?: ((value: never) => unknown) | undefined;
}

const isWrapped = (stored: unknown): stored is { readonly [FORMS]: unknown } =>
  typeof stored === 'object' && stored !== null && Object.hasOwn(stored, FORMS);

/** The oldest comes first. A plain value has version 1. */
export function formsOf(stored: unknown): readonly Form[] {
  const forms = isWrapped(stored) ? stored[FORMS] : undefined;
  const isValid = Array.isArray(forms) && forms.length > 0 && forms.every((one) => Number.isInteger(one?.version));
  return isValid ? forms : [{ version: 1, value: stored }];
}

export const wrapped = (forms: readonly Form[]): unknown => ({ [FORMS]: forms });

/** The versions of one method's input, or of one collection's values. */
export class Forms implements StoredForm {
  readonly version: number;
  /** The oldest versions that `up` and `down` reach. */
  readonly oldestRead: number;
  readonly oldestWritten: number;
  /** As in `the input of "assign"`. */
  readonly #subject: string;
  readonly #steps: ReadonlyMap<number, Step>;

  constructor(subject: string, steps: readonly Step[]) {
    this.#subject = subject;
    this.#steps = new Map(steps.map((step) => [step.version, step]));
    this.version = Math.max(1, ...this.#steps.keys());
    this.oldestRead = this.#oldestWith('up');
    this.oldestWritten = this.#oldestWith('down');
  }

  #oldestWith(conversion: 'up' | 'down'): number {
    let { version } = this;
    while (this.#steps.get(version)?.[conversion] !== undefined) version--;
    return version;
  }

  #convert(conversion: 'up' | 'down', version: number, value: unknown): unknown {
    const converted = this.#steps.get(version)?.[conversion]?.(structuredClone(value) as never);
    // A function with a block and no `return` would otherwise erase the value.
    if (converted === undefined && value !== undefined && conversion === 'up')
      throw new TypeError(`"up" to version ${version} of ${this.#subject} has returned nothing`);
    return jsonCopy(`the result of "${conversion}" for ${this.#subject}`, converted);
  }

  #undo(version: number, former: unknown): void {
    try {
      this.#convert('up', version, former);
    } catch (cause) {
      throw new TypeError(
        `"up" to version ${version} of ${this.#subject} fails for the result of "down": ${messageOf(cause)}`,
        { cause },
      );
    }
  }

  /** The newest form of `stored` that `open` can use. */
  usableOf(stored: unknown): Form | undefined {
    return formsOf(stored).findLast(({ version }) => version >= this.oldestRead && version <= this.version);
  }

  /** Whether `open` needs `up`. */
  isOlder(stored: unknown): boolean {
    return (this.usableOf(stored)?.version ?? this.version) < this.version;
  }

  /** Each `up`, with the version to which it converts. */
  get ups(): [version: number, up: unknown][] {
    return [...this.#steps.values()].flatMap(({ version, up }): [number, unknown][] => (up ? [[version, up]] : []));
  }

  /** The source text of all conversions. It is empty without any. */
  get source(): string {
    return [...this.#steps.values()].flatMap(({ up, down }) => [up, down].filter(Boolean)).join('\n');
  }

  /** The JSON that this version reads after the oldest one has rewritten a value. */
  roundTripOf(json: string): string {
    const [oldest] = formsOf(JSON.parse(this.sealText(json)));
    return JSON.stringify(this.open(wrapped([oldest as Form])));
  }

  /** Says why `stored` has no usable form. */
  mismatchOf(stored: unknown): string {
    const { version } = formsOf(stored).at(-1) as Form;
    const remedy = version > this.version ? 'upgrade this program' : 'declare "up" for it again';
    return `${this.#subject} has version ${version}, and this definition has version ${this.version}: ${remedy}`;
  }

  /** Throws if there is no usable form, or if a conversion does. */
  open(stored: unknown): unknown {
    if (this.version === 1 && !isWrapped(stored)) return stored;
    const usable = this.usableOf(stored);
    if (usable === undefined) throw new TypeError(this.mismatchOf(stored));
    let { version, value } = usable;
    while (version < this.version) value = this.#convert('up', ++version, value);
    return value;
  }

  /** Throws if the value is not JSON, or if a conversion does. */
  seal(own: unknown): unknown {
    if (this.version === 1 && !isWrapped(own)) return own;
    let [version, value] = [this.version, jsonCopy('input', own)];
    const forms: Form[] = [{ version, value }];
    while (version > this.oldestWritten) {
      value = this.#convert('down', version, value);
      // A `down` that `up` cannot undo would break the previous version.
      if (value !== undefined) this.#undo(version, value);
      version--;
      forms.unshift({ version, value });
    }
    return wrapped(forms);
  }

  openText(text: string): string {
    return this.version === 1 && !text.startsWith(START) ? text : JSON.stringify(this.open(JSON.parse(text)));
  }

  sealText(text: string): string {
    if (this.version === 1 && !text.startsWith(START)) return text;
    const sealed = this.seal(JSON.parse(text));
    const missing = formsOf(sealed).find(({ value }) => value === undefined);
    if (missing !== undefined)
      throw new TypeError(`"down" to version ${missing.version} of ${this.#subject} has returned nothing`);
    return JSON.stringify(sealed);
  }
}
