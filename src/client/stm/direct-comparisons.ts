// The comparisons that verify the direct reads of the keys that an attempt writes.

import { keyOfName } from '../base/bytes.js';
import type { DirectRead } from '../connection/direct-reads.js';
import { when } from '../kv/txn.js';
import type { ReadSet } from './read-set.js';

/** A method whose commit would have more comparisons than this compares one range for each response or scan. */
const SINGLE_COMPARISONS_MAX = 100;

/**
 * Adds the comparisons to `reads`. Keys are given as their `nameOf`. Only a method can write more keys than a commit can compare.
 * It cannot write directly, so it never changes such a range itself.
 */
export function expectUnchanged(reads: ReadSet, direct: ReadonlyMap<string, DirectRead>, isMethod: boolean): void {
  if (!isMethod || reads.entries.size + reads.expected.size + direct.size <= SINGLE_COMPARISONS_MAX) {
    for (const [name, { modRevision }] of direct) expectKey(reads, name, modRevision);
    return;
  }
  for (const [{ revision }, group] of Map.groupBy(direct, ([, { snapshot }]) => snapshot)) {
    const names = group.map(([name]) => name).sort();
    const [first = '', last = first] = [names.at(0), names.at(-1)];
    if (first === last) expectKey(reads, first, direct.get(first)?.modRevision ?? 0);
    else
      reads.expect(JSON.stringify([first, last, revision]), () =>
        when.all(when.modRevision(keyOfName(first), '<', revision + 1), keyOfName(`${last}\0`)),
      );
  }
}

function expectKey(reads: ReadSet, name: string, modRevision: number): void {
  reads.expect(`direct ${modRevision} ${name}`, () => when.modRevision(keyOfName(name), '=', modRevision));
}
