// List-append checker in the style of Elle (Kingsbury and Alvaro, "Elle: Inferring Isolation Anomalies from
// Experimental Observations", 2020). Lists only grow, so each read reveals the earlier versions of its key. That gives
// the dependencies between transactions, and a dependency cycle is an anomaly.

import { pair } from '../history/pair.js';
import type { History, Json, Operation } from '../history/types.js';
import { type Cycle, cyclesOf, realTimeOf, type Step } from './append-cycles.js';
import { dependenciesOf } from './append-dependencies.js';
import type { Committed, Micro, Order, Orders, Txn, Writer, Writers } from './append-types.js';
import { Findings, groupBy } from './findings.js';
import type { Verdict } from './types.js';

/**
 * Checks that the transactions are strictly serializable. The only operation is `txn`, a list of `['append', key,
 * element]` and `['r', key, null]`. Elements are unique per key. A response has lists in place of null (null there
 * means an empty list). A transaction without a response counts once a read shows that it took effect.
 *
 * Anomalies: `internal`, `duplicate-element`, `phantom` (never appended), `G1a`, `G1b`, `dirty-update`,
 * `incompatible-order`, and the cycles `G0`, `G1c`, `G-single` and `G2`, suffixed with `-realtime` if they contain a
 * real-time edge. An acknowledged append that later reads miss is a `G-single-realtime`. Throws on a malformed history.
 */
export function checkAppend(history: History): Verdict {
  const findings = new Findings();
  const txns = txnsOf(pair(history));
  const writers = writersOf(txns);
  const reads = readsOf(txns);
  findInternal(txns, findings);
  findForeign(reads, writers, findings);
  const orders = ordersOf(reads, writers, findings);
  findDirtyUpdates(orders, writers, findings);
  const dependencies = dependenciesOf(txns, orders, writers);
  const after = realTimeOf(txns, dependencies.committed);
  for (const cycle of cyclesOf({ ...dependencies, after })) addCycle(findings, cycle, txns);
  const count = (type: Operation['type']): number => txns.filter(({ operation }) => operation.type === type).length;
  return findings.verdict('append', {
    transactions: txns.length,
    ok: count('ok'),
    failed: count('fail'),
    unknown: count('info'),
    keys: orders.size,
    reads: reads.length,
    appends: [...writers.values()].reduce((sum, ofKey) => sum + ofKey.size, 0),
    dependencies: dependencies.edges.reduce((sum, edges) => sum + edges.length, 0),
  });
}

// Parsing of a list-append history into transactions.

/** Throws on operations that are not list-append transactions, because skipping them would pass them unchecked. */
function txnsOf(operations: readonly Operation[]): Txn[] {
  return operations.map((operation, node) => {
    if (operation.f !== 'txn') throw new Error(`"${operation.f}" at ${operation.index} is not a transaction`);
    return { node, operation, micros: microsOf(operation) };
  });
}

function microsOf(operation: Operation): Micro[] {
  const requested = listOf(operation.input, operation).map((micro) => parse(micro, operation));
  if (operation.type !== 'ok')
    return requested.map((micro) => (micro.f === 'r' ? { ...micro, list: undefined } : micro));
  const returned = listOf(operation.output, operation).map((micro) => parse(micro, operation));
  const matches =
    requested.length === returned.length && requested.every((micro, i) => isResponseTo(micro, returned[i] as Micro));
  if (!matches) throw new Error(`the transaction at ${operation.index} has a response that does not match its request`);
  return returned.map((micro) => (micro.f === 'r' ? { ...micro, list: micro.list ?? [] } : micro));
}

function isResponseTo(requested: Micro, returned: Micro): boolean {
  if (requested.f !== returned.f || requested.key !== returned.key) return false;
  return requested.f === 'r' || requested.element === (returned as { readonly element: number }).element;
}

function parse(micro: Json, operation: Operation): Micro {
  const [f, key, value] = listOf(micro, operation);
  if (typeof key === 'string') {
    if (f === 'append' && typeof value === 'number') return { f, key, element: value };
    if (f === 'r' && value === null) return { f, key, list: undefined };
    if (f === 'r' && isNumbers(value)) return { f, key, list: value };
  }
  throw new Error(`the transaction at ${operation.index} contains ${JSON.stringify(micro)}`);
}

function listOf(value: Json, { index }: Operation): readonly Json[] {
  if (Array.isArray(value)) return value as readonly Json[];
  throw new Error(`the transaction at ${index} is not a list of lists`);
}

function isNumbers(value: Json | undefined): value is readonly number[] {
  return Array.isArray(value) && value.every((element) => typeof element === 'number');
}

/** Throws if an element is appended to a key twice, because reads of it would be ambiguous. */
function writersOf(txns: readonly Txn[]): Writers {
  const writers = new Map<string, Map<number, Writer>>();
  for (const txn of txns) {
    const finals = new Set<string>();
    for (let position = txn.micros.length - 1; position >= 0; position--) {
      const micro = txn.micros[position] as Micro;
      if (micro.f === 'r') continue;
      const { key, element } = micro;
      const ofKey = writers.get(key) ?? new Map<number, Writer>();
      if (ofKey.has(element)) throw new Error(`${element} is appended to ${key} twice`);
      writers.set(key, ofKey.set(element, { txn, isFinal: !finals.has(key), position }));
      finals.add(key);
    }
  }
  return writers;
}

/** A transaction's name in messages: T and the index of its invocation. */
export const nameOf = ({ operation }: Txn): string => `T${operation.index}`;

/** Formats a list for messages; a long list is cut to its tail. */
export function show(list: readonly number[]): string {
  return list.length <= SHOWN_MAX ? `[${list.join(' ')}]` : `[… ${list.slice(-SHOWN_MAX).join(' ')}]`;
}

const SHOWN_MAX = 12;

// Anomalies visible in a single read: it contradicts its own transaction, or shows elements that must not be visible.

/** Reports at most one `internal` anomaly per transaction. */
function findInternal(txns: readonly Txn[], findings: Findings): void {
  for (const txn of txns) {
    const message = txn.operation.type === 'ok' ? contradiction(txn) : undefined;
    if (message !== undefined) findings.add('internal', message, [txn.operation]);
  }
}

/** What a transaction knows about a list: the whole list once it has read it, otherwise the suffix that it appended. */
interface Known {
  readonly list: readonly number[];
  readonly isWhole: boolean;
}

function contradiction(txn: Txn): string | undefined {
  const known = new Map<string, Known>();
  for (const micro of txn.micros) {
    const { list, isWhole } = known.get(micro.key) ?? { list: [], isWhole: false };
    if (micro.f === 'append') {
      known.set(micro.key, { list: [...list, micro.element], isWhole });
      continue;
    }
    const read = micro.list ?? [];
    const matches = isWhole ? isSame(read, list) : isSame(read.slice(Math.max(0, read.length - list.length)), list);
    if (!matches) {
      const must = isWhole ? `must be ${show(list)}` : `must end with its own ${show(list)}`;
      return `${nameOf(txn)} read ${show(read)} of ${micro.key}: given its earlier operations, the list ${must}`;
    }
    known.set(micro.key, { list: read, isWhole: true });
  }
  return undefined;
}

function isSame(a: readonly number[], b: readonly number[]): boolean {
  return a.length === b.length && a.every((element, i) => element === b[i]);
}

/** Reports `duplicate-element`, `phantom`, `G1a` and `G1b`, each once per element, at the first read that shows it. */
function findForeign(reads: readonly Read[], writers: Writers, findings: Findings): void {
  const reported = new Set<string>();
  const once = (name: string, read: Read, element: number, message: string, writer?: Writer): void => {
    const mark = JSON.stringify([name, read.key, element]);
    if (reported.has(mark)) return;
    reported.add(mark);
    const shownBy = writer === undefined ? [read.txn.operation] : [writer.txn.operation, read.txn.operation];
    const shown = `${nameOf(read.txn)} read ${show(read.list)} of ${read.key}`;
    findings.add(name, `${shown}: ${message}`, shownBy);
  };
  for (const read of reads) {
    const ofKey = writers.get(read.key);
    const before = new Set<number>();
    for (const element of read.list) {
      if (before.has(element)) once('duplicate-element', read, element, `${element} was appended only once`);
      before.add(element);
      const writer = ofKey?.get(element);
      if (writer === undefined) once('phantom', read, element, `nobody appended ${element}`);
      else if (writer.txn.operation.type === 'fail')
        once('G1a', read, element, `${nameOf(writer.txn)}, which appended ${element}, had failed`, writer);
    }
    const last = read.list.at(-1);
    const writer = last === undefined ? undefined : ofKey?.get(last);
    if (last !== undefined && writer !== undefined && writer.txn !== read.txn && !writer.isFinal)
      once('G1b', read, last, `${nameOf(writer.txn)} appended more to it after ${last}`, writer);
  }
}

/** Reports `dirty-update`: a transaction appended after an element of a failed transaction. */
function findDirtyUpdates(orders: Orders, writers: Writers, findings: Findings): void {
  for (const [key, order] of orders) {
    for (const [at, element] of order.list.entries()) {
      const writer = writers.get(key)?.get(element);
      if (writer?.txn.operation.type !== 'fail') continue;
      const next = order.next[at + 1];
      if (next === undefined) continue;
      const { txn } = next;
      findings.add(
        'dirty-update',
        `${nameOf(txn)} appended ${next.element} to ${key} after ${element} of ${nameOf(writer.txn)}, which had failed`,
        [writer.txn.operation, txn.operation],
      );
    }
  }
}

// Lists only grow, so the longest list read from a key gives the order of all its versions.

interface Read {
  readonly txn: Txn;
  readonly key: string;
  readonly list: readonly number[];
}

/**
 * The version order of each key that was read or appended to. Lists with duplicate elements are not used for ordering.
 */
function ordersOf(reads: readonly Read[], writers: Writers, findings: Findings): Orders {
  const byKey = groupBy(reads, ({ key }) => key);
  const keys = new Set([...writers.keys(), ...byKey.keys()]);
  return new Map([...keys].map((key) => [key, orderOf(byKey.get(key) ?? [], writers.get(key), findings)]));
}

/** The reads of acknowledged transactions, in invocation order. */
function readsOf(txns: readonly Txn[]): Read[] {
  return txns.flatMap((txn) =>
    txn.micros.flatMap((micro) =>
      micro.f === 'r' && micro.list !== undefined ? [{ txn, key: micro.key, list: micro.list }] : [],
    ),
  );
}

/** Reports at most one pair of contradictory reads per key, to avoid a flood of reports. */
function orderOf(reads: readonly Read[], writers: ReadonlyMap<number, Writer> | undefined, findings: Findings): Order {
  const usable = reads.filter(({ list }) => new Set(list).size === list.length);
  let longest = usable[0];
  for (const read of usable) if (read.list.length > (longest?.list.length ?? 0)) longest = read;
  const list = longest?.list ?? [];
  const has = (other: readonly number[]): boolean => other.every((element, i) => element === list[i]);
  const other = usable.find((read) => !has(read.list));
  if (longest !== undefined && other !== undefined) addContradiction(findings, longest, other);
  if (longest !== undefined) findReversed(findings, longest, writers);
  return { list, seen: elementsOf(reads), has, next: committed(list, writers) };
}

function elementsOf(reads: readonly Read[]): Set<number> {
  const seen = new Set<number>();
  for (const { list } of reads) for (const element of list) seen.add(element);
  return seen;
}

function committed(list: readonly number[], writers: ReadonlyMap<number, Writer> | undefined): Order['next'] {
  const next: (Committed | undefined)[] = [];
  let found: Committed | undefined;
  for (let at = list.length - 1; at >= 0; at--) {
    const element = list[at] as number;
    const txn = writers?.get(element)?.txn;
    if (txn !== undefined && txn.operation.type !== 'fail') found = { element, txn };
    next[at] = found;
  }
  return next;
}

function addContradiction(findings: Findings, longest: Read, other: Read): void {
  const shown = (read: Read): string => `${nameOf(read.txn)} read ${show(read.list)}`;
  findings.add(
    'incompatible-order',
    `for ${other.key}, ${shown(other)} and ${shown(longest)}: lists only grow, so one must be a prefix of the other`,
    [other.txn.operation, longest.txn.operation],
  );
}

/**
 * Reports adjacent elements of one transaction that were read in the reverse of the order in which it appended them.
 */
function findReversed(findings: Findings, read: Read, writers: ReadonlyMap<number, Writer> | undefined): void {
  const at = read.list.findIndex((element, i) => {
    const [before, writer] = [writers?.get(read.list[i - 1] as number), writers?.get(element)];
    return before !== undefined && before.txn === writer?.txn && before.position > writer.position;
  });
  const writer = writers?.get(read.list[at] as number);
  if (at === -1 || writer === undefined) return;
  const elements = [read.list[at - 1] as number, read.list[at] as number];
  findings.add(
    'incompatible-order',
    `${nameOf(read.txn)} read ${show(read.list)} of ${read.key}: ${nameOf(writer.txn)} appended ${elements[1]} before ${elements[0]}`,
    [writer.txn.operation, read.txn.operation],
  );
}

// Messages that describe cycles.

/** The explanation of each kind of cycle, for messages. */
const MEANING: Readonly<Record<Cycle['name'], string>> = {
  G0: 'their appends are interleaved',
  G1c: 'each depends on a write of the previous one',
  'G-single': 'one of them read a stale version',
  G2: 'several of them read versions that the others overwrote',
};

function addCycle(findings: Findings, { name, isRealTime, steps }: Cycle, txns: readonly Txn[]): void {
  const txnOf = (node: number): Txn => txns[node] as Txn;
  const words = steps.map((step) => wordsOf(step, nameOf(txnOf(step.from)), nameOf(txnOf(step.to))));
  const first = nameOf(txnOf((steps[0] as Step).from));
  findings.add(
    isRealTime ? `${name}-realtime` : name,
    `${words.join('; ')}: so ${first} would have to come before itself (${MEANING[name]})`,
    steps.map(({ from }) => txnOf(from).operation),
  );
}

function wordsOf(step: Step, from: string, to: string): string {
  switch (step.kind) {
    case 'ww':
      return `${from} appended ${step.left} to ${step.key} before ${to} appended ${step.right}`;
    case 'wr':
      return `${to} read ${step.left} of ${step.key}, which ${from} appended`;
    case 'rw':
      return `${from} read ${step.key} ${step.left === undefined ? 'empty' : `up to ${step.left}`}, without ${step.right}, which ${to} appended`;
    case 'rt':
      return `${from} ended before ${to} began`;
  }
}
