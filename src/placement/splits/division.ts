// Decides how to divide a partition: at which slot to cut it or, if one prefix dominates it, which routing rule to add
// first (docs/design/partitions.md).

import { isUtf8 } from 'node:buffer';
import type { RoutingRule } from '../../../proto/gen/hexkeep.js';
import { SLOTS, SlotMap } from '../../../proto/slots.js';
import { fromName, toName } from '../../bytes.js';
import { limits } from '../../limits.js';
import { ruleProblem } from '../routing/routing-rules.js';
import { namesGroup } from './key-groups.js';
import {
  type KeySource,
  keysUnder,
  type SampledKey,
  type SampledWrite,
  type StoredKey,
  sampleStored,
  sampleWrites,
} from './key-sample.js';

/** The smaller side of a split must get at least this fraction of the load. */
const SHARE_MIN = 0.1;
/** Fewer writes than this say too little about the load. */
const WRITES_MIN = 16;
/** A partition counts as large only if its current keys, without history, reach this fraction of the split size. */
const LIVE_SHARE_MIN = 2 / 3;
/** Each segment costs a pass over the sample, during which the event loop is blocked. */
const PREFIX_SEGMENTS_MAX = 16;
const SLASH = 0x2f;

export interface Subject {
  readonly partition: number;
  readonly slots: SlotMap;
  readonly rules: readonly RoutingRule[];
  /** Why the partition should be divided. At least one is true. */
  readonly isBusy: boolean;
  readonly isLarge: boolean;
  /** Whether a move could exceed a space quota. If not, `movedBytes` may be reported as 0. */
  readonly isNearQuota: boolean;
}

/** Of the partition that owns `slot`, move the slots in [firstSlot, endSlot). */
export interface Cut {
  readonly slot: number;
  readonly firstSlot: number;
  readonly endSlot: number;
  /** The estimated size of the keys and values in these slots. */
  readonly movedBytes: number;
}

export type Division =
  /** Split. `second` splits one of the two results again, because it still has two heavily loaded slots. */
  | { readonly kind: 'slots'; readonly first: Cut; readonly second: Cut | undefined }
  /** Add a rule, which moves about `movedBytes` to the other partitions that own slots. */
  | { readonly kind: 'rule'; readonly rule: RoutingRule; readonly movedBytes: number }
  | { readonly kind: 'none'; readonly reason: string };

/** Rejects with RpcError if a read fails, and with Error if a later attempt may have a better sample. */
export async function divide(source: KeySource, subject: Subject): Promise<Division> {
  const { partition, slots } = subject;
  // The history includes keys that have since moved to another partition.
  const isOwn = ({ key }: SampledKey): boolean => slots.partitionOf(key) === partition;
  const writes = await sampleWrites(source);
  const stored = await sampleStored(source, subject.isLarge || subject.isNearQuota);
  // History stays behind in a split. Counting it would split the partition again and again until it is compacted.
  const isLarge = subject.isLarge && bytesOf(stored) >= LIVE_SHARE_MIN * limits.partitionSplitBytes;
  if (!subject.isBusy && !isLarge) return { kind: 'none', reason: 'much of its size is history; compact it' };
  const written = writes.flat().filter(isOwn);
  const usesWrites = subject.isBusy && written.length >= WRITES_MIN;
  const loads = usesWrites ? [written, ...(isLarge ? [stored] : [])] : [stored];
  for (const load of loads) {
    const loaded = slotsOf(load, slots);
    const held = stored.map(({ key, bytes }) => ({ slot: slots.slotOf(key), bytes }));
    const first = bestCut(loaded, held);
    if (first !== undefined) return { kind: 'slots', first, second: secondCut(first, loaded, held) };
  }
  let reason = 'nearly all of its load is on one key, or on keys that a rule or hash tag keeps together';
  for (const load of loads) {
    const rule = dividingRule(load, subject);
    if (rule === undefined) continue;
    // Without the writes, neither the load nor the transactions are known, and a rule stays forever.
    if (subject.isBusy && !usesWrites && !isLarge)
      throw new Error('too few recent writes remain after compaction to choose a routing rule');
    const obstacle = await obstacleTo(rule, source, subject, writes);
    if (obstacle === undefined) {
      const next = withRule(subject, rule);
      const moved = stored.filter(({ key }) => next.partitionOf(key) !== partition);
      return { kind: 'rule', rule, movedBytes: bytesOf(moved) };
    }
    reason = obstacle;
  }
  return { kind: 'none', reason };
}

/** A key of the sample of stored keys. */
interface Held {
  readonly slot: number;
  readonly bytes: number;
}

const bytesOf = (keys: readonly (Held | StoredKey)[]): number => keys.reduce((sum, { bytes }) => sum + bytes, 0);

const withRule = ({ slots, rules }: Subject, rule: RoutingRule): SlotMap =>
  new SlotMap(slots.partitions, [...rules, rule], slots.runs);

/** The slot of each key, in ascending order. */
const slotsOf = (keys: readonly SampledKey[], map: SlotMap): Uint16Array =>
  Uint16Array.from(keys, ({ key }) => map.slotOf(key)).sort();

/**
 * The cut that divides the load most evenly, and moves the smaller side: by bytes if they are known, otherwise by keys.
 * Undefined if no cut gives both sides SHARE_MIN of the load. `loaded` has the sorted slots of a sample of the load.
 */
function bestCut(loaded: Uint16Array, held: readonly Held[]): Cut | undefined {
  let [slot, at, most] = [0, 0, 0];
  for (let i = 1; i < loaded.length; i++) {
    const [before, after] = [loaded[i - 1] as number, loaded[i] as number];
    const smaller = Math.min(i, loaded.length - i);
    if (before !== after && smaller > most) [slot, at, most] = [after, Math.ceil((before + after) / 2), smaller];
  }
  if (most === 0 || most < SHARE_MIN * loaded.length) return undefined;
  const [lower, upper] = [held.filter((one) => one.slot < at), held.filter((one) => one.slot >= at)];
  return (bytesOf(lower) - bytesOf(upper) || lower.length - upper.length) < 0
    ? { slot, firstSlot: 0, endSlot: at, movedBytes: bytesOf(lower) }
    : { slot, firstSlot: at, endSlot: SLOTS, movedBytes: bytesOf(upper) };
}

/**
 * The cut of a side of `first` that has two slots with SHARE_MIN of the whole load each. Without it, a burst under one
 * heavily written prefix, such as Kubernetes' events, would still delay the other, such as its node heartbeats.
 */
function secondCut({ firstSlot, endSlot }: Cut, loaded: Uint16Array, held: readonly Held[]): Cut | undefined {
  const span = Math.ceil(SHARE_MIN * loaded.length) - 1;
  const heavy = [...new Set(loaded.filter((slot, i) => loaded[i + span] === slot))];
  const isMoved = (slot: number): boolean => slot >= firstSlot && slot < endSlot;
  const side = [isMoved, (slot: number) => !isMoved(slot)].find((has) => heavy.filter(has).length >= 2);
  return (
    side &&
    bestCut(
      loaded.filter(side),
      held.filter(({ slot }) => side(slot)),
    )
  );
}

/**
 * The shortest rule along the most loaded path of prefixes after which `load` can be cut. Keys that already have a rule
 * are left alone, because that rule states which of them stay together.
 */
function dividingRule(load: readonly SampledKey[], subject: Subject): RoutingRule | undefined {
  let keys = load.map(({ key }) => key).filter((key) => subject.slots.locate(key).rule === undefined);
  for (let length = 1, segments = 0; segments < PREFIX_SEGMENTS_MAX; segments++) {
    const byPrefix = new Map<string, Uint8Array[]>();
    for (const key of keys) {
      const name = toName(key.subarray(0, key.indexOf(SLASH, length) + 1));
      if (name !== '' && !byPrefix.has(name)) byPrefix.set(name, []);
      byPrefix.get(name)?.push(key);
    }
    const [heaviest] = [...byPrefix].sort(([, a], [, b]) => b.length - a.length);
    // A prefix with less than half of the load is not what keeps the partition from being split.
    if (heaviest === undefined || 2 * heaviest[1].length < load.length) return undefined;
    const rule = { prefix: fromName(heaviest[0]), segments: 1 };
    if (ruleProblem(rule) !== undefined) return undefined;
    if (bestCut(slotsOf(load, withRule(subject, rule)), []) !== undefined) return rule;
    [keys, length] = [heaviest[1], rule.prefix.length];
  }
  return undefined;
}

/** Why the rule must not be added automatically, or undefined if it may be. */
async function obstacleTo(
  rule: RoutingRule,
  source: KeySource,
  subject: Subject,
  writes: readonly SampledWrite[],
): Promise<string | undefined> {
  const { prefix } = rule;
  const text = Buffer.from(prefix).toString();
  // An operator must be able to read the rule, and to type it in order to remove it.
  if (!isUtf8(prefix) || /\p{C}|^\s/u.test(text)) return 'its busiest prefix is not printable';
  if (2 * subject.rules.length >= limits.routingRulesMax)
    return 'the remaining routing rules are reserved for operators';
  const [now, next] = [subject.slots, withRule(subject, rule)];
  const slotCount = (keys: SampledWrite, map: SlotMap): number => new Set(keys.map(({ key }) => map.slotOf(key))).size;
  if (writes.some((write) => slotCount(write, next) > slotCount(write, now)))
    return `transactions write keys under ${JSON.stringify(text)} together`;
  const grouped = `the keys under ${JSON.stringify(text)} may belong to one lock or recipe`;
  const hasGroup = (keys: readonly SampledKey[]): boolean => keys.some((key) => namesGroup(key, prefix));
  // The writes show short-lived keys. A sample could miss the single key of a held lock, so read every stored key.
  if (writes.some(hasGroup)) return grouped;
  for await (const page of keysUnder(source, prefix.subarray(0, prefix.indexOf(SLASH, 1) + 1)))
    if (hasGroup(page)) return grouped;
  return undefined;
}
