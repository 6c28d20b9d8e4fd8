// Checks a grow-only set: acknowledged elements stay, and only added elements appear.

import { pair } from '../history/pair.js';
import type { History, Operation } from '../history/types.js';
import { Findings, groupBy } from './findings.js';
import type { Verdict } from './types.js';

type Element = number | string;

/**
 * Operations: `add` (a number or a string) and `read` (returns all elements). A missing element is reported once: as
 * `lost` if its addition was acknowledged before the read that misses it, or as `vanished` if only an earlier read had
 * shown it.
 */
export function checkSet(history: History): Verdict {
  const operations = pair(history);
  for (const operation of operations) checkShape(operation);
  const adds = operations.filter((o) => o.f === 'add');
  const reads = operations.filter((o) => o.f === 'read' && o.type === 'ok');
  const findings = new Findings();
  checkShown(reads, adds, findings);
  checkMissing(reads, adds, findings);
  return findings.verdict('set', { adds: adds.length, reads: reads.length });
}

function checkShape({ f, type, input, output, index }: Operation): void {
  const fits = f === 'add' ? isElement(input) : f === 'read' && (type !== 'ok' || isElements(output));
  if (!fits) throw new RangeError(`operation ${index}: not a set operation: ${f} ${JSON.stringify(input)}`);
}

const isElement = (value: unknown): value is Element => typeof value === 'number' || typeof value === 'string';
const isElements = (value: unknown): value is Element[] => Array.isArray(value) && value.every(isElement);
const added = (add: Operation): Element => add.input as Element;
const shownBy = (read: Operation): readonly Element[] => read.output as Element[];

/** Every element in a read must have been added, and must appear once. */
function checkShown(reads: readonly Operation[], adds: readonly Operation[], findings: Findings): void {
  const addsOf = groupBy(adds, added);
  for (const read of reads) {
    const seen = new Set<Element>();
    for (const element of shownBy(read)) {
      if (seen.has(element)) findings.add('duplicate', `a read shows ${element} more than once`, [read]);
      else checkOrigin(element, read, addsOf.get(element) ?? [], findings);
      seen.add(element);
    }
  }
}

/** Some addition of the element that did not fail must have begun before the read ended. */
function checkOrigin(element: Element, read: Operation, adds: readonly Operation[], findings: Findings): void {
  if (adds.some((add) => add.type !== 'fail' && add.index < read.endIndex)) return;
  const begun = adds.find((add) => add.index < read.endIndex);
  const later = adds.find((add) => add.type !== 'fail');
  if (begun !== undefined) {
    findings.add('phantom', `a read shows ${element}, whose addition had no effect`, [begun, read]);
  } else if (later !== undefined) {
    findings.add('phantom', `a read shows ${element} before it was added`, [read, later]);
  } else findings.add('phantom', `a read shows ${element}, which nobody added`, [read]);
}

/** Proof that an element was present: its acknowledged addition, or a read. */
type Evidence = readonly [element: Element, by: Operation];

/** Once an element has been acknowledged or read, every later read must show it. */
function checkMissing(reads: readonly Operation[], adds: readonly Operation[], findings: Findings): void {
  const possible = new Set(adds.filter((add) => add.type !== 'fail').map(added));
  const shownFirst = firstShown(reads).filter(([element]) => possible.has(element));
  const evidence = [...acknowledged(adds), ...shownFirst].sort(([, a], [, b]) => a.endIndex - b.endIndex);
  const known = new Map<Element, Operation>();
  const reported = new Set<Element>();
  let ended = 0;
  for (const read of reads) {
    for (; (evidence[ended]?.[1].endIndex ?? Number.POSITIVE_INFINITY) < read.index; ended++) {
      const [element, by] = evidence[ended] as Evidence;
      if (known.get(element)?.f !== 'add') known.set(element, by);
    }
    const shown = new Set(shownBy(read));
    for (const [element, by] of known) {
      if (shown.has(element) || reported.has(element)) continue;
      reported.add(element);
      const [name, was] = by.f === 'add' ? ['lost', 'acknowledged'] : ['vanished', 'shown by a read'];
      findings.add(name, `${element} was ${was}, and a read that began later does not show it`, [by, read]);
    }
  }
}

const acknowledged = (adds: readonly Operation[]): Evidence[] =>
  adds.filter((add) => add.type === 'ok').map((add) => [added(add), add]);

/** Per element, the earliest-ending read that showed it. */
function firstShown(reads: readonly Operation[]): Evidence[] {
  const first = new Map<Element, Operation>();
  for (const read of [...reads].sort((a, b) => a.endIndex - b.endIndex)) {
    for (const element of shownBy(read)) if (!first.has(element)) first.set(element, read);
  }
  return [...first];
}
