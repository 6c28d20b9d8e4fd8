// The environment of a compliance case: a runtime under test, and a way to advance its time.

import type { Runtime } from '../../../src/runtime/ports.js';

export interface TestWorld {
  /** Returns the runtime of a new machine. All machines are on the same network. */
  machine(): Runtime;
  /** Lets `ms` milliseconds pass on the machines' clocks. */
  pass(ms: number): Promise<void>;
  /** Lets time pass until the promise settles, and returns its value. */
  wait<T>(promise: Promise<T>): Promise<T>;
  /** Returns a new path for a store or a file. */
  path(): string;
  /** Returns a network address that has no listener. */
  address(): Promise<string>;
  /** The stored bytes of a block file of the newest machine. `store` is the `path` property of its store. */
  blockFile(store: string, file: string): { read(): Buffer; write(data: Buffer): void };
  end(): Promise<void>;
}

export interface Case {
  readonly name: string;
  run(world: TestWorld): Promise<void>;
}

const SHOWN = 500;

/** Throws unless `actual` and `expected` serialize to the same JSON. */
export function same(actual: unknown, expected: unknown, what: string): void {
  const [a, e] = [JSON.stringify(actual), JSON.stringify(expected)];
  if (a !== e) throw new Error(`${what}: ${a?.slice(0, SHOWN)} is not ${e?.slice(0, SHOWN)}`);
}

export function holds(condition: boolean, what: string): void {
  if (!condition) throw new Error(what);
}
