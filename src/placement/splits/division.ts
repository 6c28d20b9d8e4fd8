// Decides how to divide a partition: at which slot to cut it or, if one prefix dominates it, which routing rule to add
// first (docs/design/derived-rules.md).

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
  sampleStored,
  sampleWrites,
} from './key-sample.js';

/** The smaller side of a split must get at least this fraction of the load. */
const SHARE_MIN = 0.1;
/** Fewer writes than this say too little about the load. */
const WRITES_MIN = 16;
const SLASH = 0x2f;

export interface Subject {
  readonly partition: number;
  readonly slots: SlotMap;
  readonly rules: readonly RoutingRule[];
  /** Why the partition should be divided. At least one is true. */
  readonly isBusy: boolean;
  readonly isLarge: boolean;
}

export type Division =
  /** Move the partition's slots in [firstSlot, endSlot). */
  | { readonly kind: 'slots'; readonly firstSlot: number; readonly endSlot: number }
  /** Add a rule, which moves about `movedShare` of the partition's keys to the other partitions that own slots. */
  | { readonly kind: 'rule'; readonly rule: RoutingRule; readonly movedShare: number }
  | { readonly kind: 'none'; readonly reason: string };

/** Rejects with RpcError if a read fails. */
export async function divide(source: KeySource, subject: Subject): Promise<Division> {
  const { partition, slots } = subject;
  // The history includes keys that have since moved to another partition.
  const isOwn = ({ key }: SampledKey): boolean => slots.partitionOf(key) === partition;
  const writes = await sampleWrites(source);
  const stored = await sampleStored(source);
  const written = writes.flatMap(({ keys }) => keys).filter(isOwn);
  const usesWrites = subject.isBusy && written.length >= WRITES_MIN;
  const loads = usesWrites ? [written, ...(subject.isLarge ? [stored] : [])] : [stored];
  for (const load of loads) {
    const cut = bestCut(load, slots);
    if (cut === undefined) continue;
    const below = stored.filter(({ key }) => slots.slotOf(key) < cut).length;
    // Move the side with fewer keys.
    const [firstSlot, endSlot] = 2 * below < stored.length ? [0, cut] : [cut, SLOTS];
    return { kind: 'slots', firstSlot, endSlot };
  }
  let reason = 'nearly all of its load is on one key, or on keys that a rule or hash tag keeps together';
  for (const load of loads) {
    const rule = dividingRule(load, subject);
    if (rule === undefined) continue;
    const obstacle = await obstacleTo(rule, source, subject, writes);
    if (obstacle === undefined) {
      const next = withRule(subject, rule);
      const moved = stored.filter(({ key }) => next.partitionOf(key) !== partition).length;
      return { kind: 'rule', rule, movedShare: moved / Math.max(1, stored.length) };
    }
    reason = obstacle;
  }
  return { kind: 'none', reason };
}

const withRule = ({ slots, rules }: Subject, rule: RoutingRule): SlotMap =>
  new SlotMap(slots.partitions, [...rules, rule], slots.runs);

/** The slot before which a cut divides `load` most evenly; undefined if no cut gives both sides SHARE_MIN of it. */
function bestCut(load: readonly SampledKey[], map: SlotMap): number | undefined {
  const slots = Uint16Array.from(load, ({ key }) => map.slotOf(key)).sort();
  let [cut, most] = [0, 0];
  for (let i = 1; i < slots.length; i++) {
    const [before, after] = [slots[i - 1] as number, slots[i] as number];
    const smaller = Math.min(i, slots.length - i);
    if (before !== after && smaller > most) [cut, most] = [Math.ceil((before + after) / 2), smaller];
  }
  return most > 0 && most >= SHARE_MIN * slots.length ? cut : undefined;
}

/**
 * The shortest rule along the most loaded path of prefixes after which `load` can be cut. Keys that already have a rule
 * are left alone, because that rule states which of them stay together.
 */
function dividingRule(load: readonly SampledKey[], subject: Subject): RoutingRule | undefined {
  let keys = load.map(({ key }) => key).filter((key) => subject.slots.locate(key).rule === undefined);
  for (let length = 1; ; ) {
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
    if (bestCut(load, withRule(subject, rule)) !== undefined) return rule;
    [keys, length] = [heaviest[1], rule.prefix.length];
  }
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
  const slotCount = ({ keys }: SampledWrite, map: SlotMap): number =>
    new Set(keys.map(({ key }) => map.slotOf(key))).size;
  if (writes.some((write) => write.hasPut && slotCount(write, next) > slotCount(write, now)))
    return `transactions write keys under ${JSON.stringify(text)} together`;
  const grouped = `the keys under ${JSON.stringify(text)} may belong to one lock or recipe`;
  const hasGroup = (keys: readonly SampledKey[]): boolean => keys.some((key) => namesGroup(key, prefix));
  // The writes show short-lived keys. A sample could miss the single key of a held lock, so read every stored key.
  if (writes.some(({ keys }) => hasGroup(keys))) return grouped;
  for await (const page of keysUnder(source, prefix.subarray(0, prefix.indexOf(SLASH, 1) + 1)))
    if (hasGroup(page)) return grouped;
  return undefined;
}
