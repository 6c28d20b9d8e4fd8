// Decides how to divide a partition: which of its slots to move or, if one prefix dominates it, which routing rule to add
// first (docs/design/partitions.md).

import { isUtf8 } from 'node:buffer';
import type { RoutingRule } from '../../../proto/gen/hexkeep.js';
import { SLOTS, SlotMap } from '../../../proto/slots.js';
import { fromName, toName } from '../../bytes.js';
import { limits } from '../../limits.js';
import { escapeControlCharacters } from '../../terminal-text.js';
import { ruleProblem } from '../routing/routing-rules.js';
import { type Goal, sumOf } from './cluster-load.js';
import { namesGroup } from './key-groups.js';
import {
  type KeySource,
  keysUnder,
  type SampledKey,
  type SampledWrite,
  sampleStored,
  sampleWrites,
} from './key-sample.js';
import {
  bySlot,
  hasSlot,
  type Portion,
  type RatedRange,
  rangesFor,
  type SlotRange,
  type SlotWeight,
  shareIn,
} from './slot-cuts.js';

/** A slot with this fraction of the writes is heavily loaded. */
const HEAVY_SHARE = 0.1;
const HALF: Portion = { least: HEAVY_SHARE, best: 0.5, most: 1 - HEAVY_SHARE };
/** A routing rule is added only if it reduces the error of the best range by this much. */
const RULE_GAIN_MIN = 0.3;
/** The fraction of the writes that a rule, which stays forever, may spread over more slots. */
const RULE_SPREAD_SHARE_MAX = 0.01;
/** A move for load that makes more of the writes span two partitions costs more than it gains. */
const CROSSING_SHARE_MAX = 0.1;
/** Fewer writes than this say too little about the load. */
const WRITES_MIN = 16;
/** Each segment costs a pass over the sample, during which the event loop is blocked. */
const PREFIX_SEGMENTS_MAX = 16;
const SLASH = 0x2f;

export interface Subject {
  readonly partition: number;
  readonly slots: SlotMap;
  readonly rules: readonly RoutingRule[];
  readonly goal: Goal;
  readonly portion: Portion;
  /** Whether the sizes of the values matter, which costs a read for each sampled key. If not, all keys count alike. */
  readonly needsSizes: boolean;
}

/** Of the partition that owns `slot`, move the slots in the range. */
export interface Cut extends SlotRange {
  readonly slot: number;
  /** The estimated fraction of that partition's current data that is in these slots. */
  readonly dataShare: number;
}

export type Division =
  /** Move slots. `second` splits one of the two results again, because it still has two heavily loaded slots. */
  | { readonly kind: 'slots'; readonly first: Cut; readonly second: Cut | undefined }
  /** Add a rule, which moves these fractions of the current data to other partitions. */
  | { readonly kind: 'rule'; readonly rule: RoutingRule; readonly dataShares: ReadonlyMap<number, number> }
  | { readonly kind: 'none'; readonly reason: string };

type WeightedKey = Pick<SampledKey, 'key'> & Pick<SlotWeight, 'weight'>;

/** Rejects with RpcError if a read fails, and with Error if a later attempt may have a better sample. */
export async function divide(source: KeySource, subject: Subject): Promise<Division> {
  const { partition, slots, goal, portion, needsSizes } = subject;
  // The history includes keys that have since moved to another partition.
  const isOwn = ({ key }: SampledKey): boolean => slots.partitionOf(key) === partition;
  const writes = (await sampleWrites(source)).map((write) => write.filter(isOwn)).filter(({ length }) => length > 0);
  const stored = (await sampleStored(source, needsSizes))
    .filter(isOwn)
    .map(({ key, bytes }) => ({ key, weight: needsSizes ? bytes : 1 }));
  const written = writes.flat().map(({ key }) => ({ key, weight: 1 }));
  const usesWrites = goal === 'load' && written.length >= WRITES_MIN;
  const load = usesWrites ? written : stored;
  const [loaded, held, owned] = [slotsOf(load, slots), slotsOf(stored, slots), ownedRange(subject)];
  const rangesUnder = (map: SlotMap): RatedRange[] =>
    rangesFor(portion, slotsOf(load, map), owned).filter(
      (range) => !usesWrites || crossingShare(range, writes, map) <= CROSSING_SHARE_MAX,
    );
  const best = cheapest(rangesUnder(slots), held);
  const errorMax = (best?.error ?? Number.POSITIVE_INFINITY) - RULE_GAIN_MIN;
  const helps = (map: SlotMap): boolean => rangesUnder(map).some(({ error }) => error < errorMax);
  const rule = errorMax > 0 ? dividingRule(load, subject, helps) : undefined;
  // Without the writes, neither the load nor the transactions are known, and a rule stays forever.
  if (rule !== undefined && goal === 'load' && !usesWrites)
    throw new Error('too few recent writes remain after compaction to choose a routing rule');
  const obstacle = rule && (await obstacleTo(rule, source, subject, writes));
  if (rule !== undefined && obstacle === undefined)
    return { kind: 'rule', rule, dataShares: sharesLeaving(stored, withRule(subject, rule), partition) };
  if (best !== undefined) {
    const second = usesWrites ? secondCut(best, loaded, held, owned) : undefined;
    return { kind: 'slots', first: cutOf(best, loaded, held), second };
  }
  const divides = (map: SlotMap): boolean => rangesFor(portion, slotsOf(load, map), owned).length > 0;
  if (obstacle === undefined && (divides(slots) || dividingRule(load, subject, divides) !== undefined))
    return { kind: 'none', reason: 'many transactions would span two partitions' };
  return { kind: 'none', reason: obstacle ?? indivisible(load, subject) };
}

const withRule = ({ slots, rules }: Subject, rule: RoutingRule): SlotMap =>
  new SlotMap(slots.partitions, [...rules, rule], slots.runs);

const slotsOf = (keys: readonly WeightedKey[], map: SlotMap): SlotWeight[] =>
  keys.map(({ key, weight }) => ({ slot: map.slotOf(key), weight }));

const weightOf = (keys: readonly Pick<SlotWeight, 'weight'>[]): number => sumOf(keys, ({ weight }) => weight);

/** From the partition's lowest slot to its highest. */
function ownedRange({ slots: { runs }, partition }: Subject): SlotRange {
  const last = runs.findLastIndex((run) => run.partition === partition);
  const firstSlot = runs.find((run) => run.partition === partition)?.first ?? 0;
  return { firstSlot, endSlot: runs[last + 1]?.first ?? SLOTS };
}

/** The most exact range, and of equally exact ones the one with the least data. */
const cheapest = (ranges: readonly RatedRange[], held: readonly SlotWeight[]): RatedRange | undefined =>
  ranges.toSorted((a, b) => a.error - b.error || shareIn(a, held) - shareIn(b, held))[0];

function cutOf(range: SlotRange, loaded: readonly SlotWeight[], held: readonly SlotWeight[]): Cut {
  const { slot } = loaded.find((one) => hasSlot(range, one.slot)) as SlotWeight;
  return { slot, firstSlot: range.firstSlot, endSlot: range.endSlot, dataShare: shareIn(range, held) };
}

/** The fraction of the writes that have keys both inside and outside the range. */
function crossingShare(range: SlotRange, writes: readonly SampledWrite[], slots: SlotMap): number {
  const crosses = (write: SampledWrite): boolean =>
    write.length > 1 && new Set(write.map(({ key }) => hasSlot(range, slots.slotOf(key)))).size > 1;
  return writes.filter(crosses).length / Math.max(1, writes.length);
}

/** The fractions of `stored` that `next` puts in other partitions. */
function sharesLeaving(stored: readonly WeightedKey[], next: SlotMap, partition: number): Map<number, number> {
  const [shares, total] = [new Map<number, number>(), weightOf(stored)];
  for (const { key, weight } of stored) {
    const to = next.partitionOf(key);
    if (to !== partition) shares.set(to, (shares.get(to) ?? 0) + weight / total);
  }
  return shares;
}

/**
 * The cut of a side of `first` that has two heavily loaded slots. Without it, a burst under one heavily written prefix,
 * such as Kubernetes' events, would still delay the other, such as its node heartbeats.
 */
function secondCut(first: SlotRange, loaded: SlotWeight[], held: SlotWeight[], owned: SlotRange): Cut | undefined {
  const weightMin = HEAVY_SHARE * weightOf(loaded);
  const heavy = bySlot(loaded).filter(({ weight }) => weight >= weightMin);
  const isMoved = ({ slot }: SlotWeight): boolean => hasSlot(first, slot);
  const side = [isMoved, (one: SlotWeight) => !isMoved(one)].find((has) => heavy.filter(has).length >= 2);
  if (side === undefined) return undefined;
  const range = cheapest(rangesFor(HALF, loaded.filter(side), owned), held.filter(side));
  return range && cutOf(range, loaded.filter(side), held.filter(side));
}

/** Names the keys that keep the partition from being divided. */
function indivisible(load: readonly WeightedKey[], { slots, goal }: Subject): string {
  const [heaviest] = bySlot(slotsOf(load, slots)).sort((a, b) => b.weight - a.weight);
  const keys = load.map(({ key }) => key).filter((key) => slots.slotOf(key) === heaviest?.slot);
  const [key] = keys;
  if (heaviest === undefined || key === undefined) return 'it has no keys';
  const share = `${Math.round((100 * heaviest.weight) / weightOf(load))}% of its ${goal === 'load' ? 'writes' : 'data'}`;
  if (keys.every((other) => Buffer.compare(other, key) === 0)) return `the key ${quoted(key)} has ${share}`;
  const { extent, routingPart, rule } = slots.locate(key);
  if (routingPart.length < extent.length) return `the keys with the hash tag ${quoted(routingPart)} have ${share}`;
  const kept = rule === undefined ? '' : ', and a routing rule keeps them together';
  return `the keys under ${quoted(key.subarray(0, extent.length + 1))} have ${share}${kept}`;
}

const quoted = (key: Uint8Array): string =>
  escapeControlCharacters(JSON.stringify(Buffer.from(key.subarray(0, limits.routingPrefixBytesMax)).toString()));

/**
 * The shortest rule along the most loaded path of prefixes that `helps`. Keys that already have a rule are left alone,
 * because that rule states which of them stay together.
 */
function dividingRule(
  load: readonly WeightedKey[],
  subject: Subject,
  helps: (map: SlotMap) => boolean,
): RoutingRule | undefined {
  let keys = load.filter(({ key }) => subject.slots.locate(key).rule === undefined);
  for (let length = 1, segments = 0; segments < PREFIX_SEGMENTS_MAX; segments++) {
    const byPrefix = new Map<string, WeightedKey[]>();
    for (const one of keys) {
      const name = toName(one.key.subarray(0, one.key.indexOf(SLASH, length) + 1));
      if (name !== '') byPrefix.getOrInsertComputed(name, () => []).push(one);
    }
    // A prefix with less than half of the load is not what keeps the partition from being divided.
    const weightMin = weightOf(load) / 2;
    const heaviest = [...byPrefix].find(([, under]) => weightOf(under) >= weightMin);
    if (heaviest === undefined) return undefined;
    const rule = { prefix: fromName(heaviest[0]), segments: 1 };
    if (ruleProblem(rule) !== undefined) return undefined;
    if (helps(withRule(subject, rule))) return rule;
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
  const spread = writes.filter((write) => slotCount(write, next) > slotCount(write, now));
  if (spread.length > RULE_SPREAD_SHARE_MAX * writes.length)
    return `transactions write keys under ${quoted(prefix)} together`;
  const grouped = `the keys under ${quoted(prefix)} may belong to one lock or recipe`;
  const hasGroup = (keys: readonly SampledKey[]): boolean => keys.some((key) => namesGroup(key, prefix));
  // The writes show short-lived keys. A sample could miss the single key of a held lock, so read every stored key.
  if (writes.some(hasGroup)) return grouped;
  for await (const page of keysUnder(source, prefix.subarray(0, prefix.indexOf(SLASH, 1) + 1)))
    if (hasGroup(page)) return grouped;
  return undefined;
}
