// Validates a request for placement rules, and chooses their partition. Pure. Prefixes with the same regions and leader
// region share a partition, so that transactions among them need no coordinator.

import type { PlacedPrefix, PlacementSetRequest } from '../../../proto/gen/hexkeep.js';
import { FactorSource, type PartitionRegions } from '../../../proto/gen/placement.js';
import { FIRST_PARTITION, startsWith } from '../../../proto/slots.js';
import { Code, errors } from '../../errors.js';
import { limits } from '../../limits.js';
import type { MemberTableView } from '../../mvcc/tables/member-table.js';
import { votingMembers } from '../../mvcc/tables/region-checks.js';
import type { PlacementView } from '../../mvcc/tables/registry.js';
import { regionProblem } from './member-region.js';
import { findPrefix } from './placed-prefixes.js';

export interface PlanInput {
  readonly placed: readonly PlacedPrefix[];
  readonly members: Pick<MemberTableView, 'members' | 'leaving' | 'regions'>;
  readonly placement: Pick<PlacementView, 'regions' | 'replicationFactor' | 'factorSource'>;
  /** The partitions that own no keys, best first. */
  readonly free: readonly number[];
}

export interface PlacementPlan {
  readonly restriction: PartitionRegions;
  /** Whether the placement table does not have this restriction yet. */
  readonly isNew: boolean;
  /** All placed prefixes after the change, sorted. */
  readonly placed: PlacedPrefix[];
}

/** Unless an operator has set the replication factor, a rule must allow this many voters, to survive a failure. */
const VOTERS_MIN = 3;
const SLASH = 0x2f;

export const quoted = (prefix: Uint8Array): string => JSON.stringify(Buffer.from(prefix).toString());

export function refuse(code: Code, why: string): never {
  throw errors.placementRejected(code, why);
}

/** Throws RpcError with the reason if the rules are invalid or cannot be met. */
export function planPlacement(request: PlacementSetRequest, input: PlanInput): PlacementPlan {
  checkRequest(request);
  const { prefixes, leaderRegion } = request;
  const regions = [...new Set(request.regions)].sort();
  const isWanted = (one: PartitionRegions | undefined): boolean =>
    one?.leaderRegion === leaderRegion && one.regions.join() === regions.join();
  const { placement } = input;
  const own = [...new Set(prefixes.flatMap((prefix) => findPrefix(input.placed, prefix)?.partition ?? []))];
  if (own.length > 1)
    refuse(Code.failedPrecondition, 'these prefixes are in different partitions: change them one partition at a time');
  const partition =
    own[0] ??
    [...placement.regions.values()].find(isWanted)?.partition ??
    input.free.find((number) => number !== FIRST_PARTITION) ??
    refuse(Code.resourceExhausted, 'no partition is free for the rule: merge two, or use the regions of another rule');
  const placed = withPrefixes(input.placed, prefixes, partition);
  const isNew = !isWanted(placement.regions.get(partition));
  if (isNew) checkAllNamed(input.placed, prefixes, partition);
  if (isNew || placed.length > input.placed.length) checkMembers(regions, input);
  return { restriction: { partition, regions, leaderRegion }, isNew, placed };
}

function checkRequest({ prefixes, regions, leaderRegion }: PlacementSetRequest): void {
  const invalid = (why: string): never => refuse(Code.invalidArgument, why);
  if (prefixes.length === 0 || regions.length === 0) invalid('a placement rule needs a prefix and a region');
  if (Math.max(prefixes.length, regions.length) > limits.placementRulesMax)
    invalid(`a request may name at most ${limits.placementRulesMax} prefixes and as many regions`);
  for (const prefix of prefixes) {
    if (prefix.length > limits.routingPrefixBytesMax)
      invalid(`a prefix has ${prefix.length} bytes: the maximum is ${limits.routingPrefixBytesMax}`);
    if (prefix.at(-1) !== SLASH) invalid(`the prefix ${quoted(prefix)} must end with a "/", as in "cells/vienna/"`);
  }
  for (const problem of regions.map(regionProblem)) if (problem !== undefined) invalid(problem);
  if (leaderRegion !== '' && !regions.includes(leaderRegion))
    invalid(`the leader region must be one of the rule's regions: ${regions.join(', ')}`);
}

/** Rules do not nest: keys would have to move from one rule's partition to another's, through the system group (L3). */
function withPrefixes(
  before: readonly PlacedPrefix[],
  prefixes: readonly Uint8Array[],
  partition: number,
): PlacedPrefix[] {
  const placed = [...before];
  for (const prefix of prefixes) {
    if (findPrefix(placed, prefix) !== undefined) continue;
    const other = placed.find((one) => startsWith(prefix, one.prefix) || startsWith(one.prefix, prefix));
    if (other !== undefined)
      refuse(
        Code.failedPrecondition,
        `${quoted(prefix)} overlaps ${quoted(other.prefix)}: placement rules cannot nest`,
      );
    placed.push({ prefix, partition });
  }
  if (placed.length > limits.placementRulesMax)
    refuse(
      Code.resourceExhausted,
      `a cluster may have at most ${limits.placementRulesMax} placement rules: remove one`,
    );
  return placed.sort((a, b) => Buffer.compare(a.prefix, b.prefix));
}

/** A rule changes by moving the replicas of its partition, which moves the partition's other prefixes too. */
function checkAllNamed(placed: readonly PlacedPrefix[], prefixes: readonly Uint8Array[], partition: number): void {
  const others = placed.filter(
    (one) => one.partition === partition && !prefixes.some((prefix) => Buffer.compare(prefix, one.prefix) === 0),
  );
  if (others.length === 0) return;
  refuse(
    Code.failedPrecondition,
    `partition ${partition} also holds ${others.map(({ prefix }) => quoted(prefix)).join(', ')}: name all of its prefixes to change them together, or remove the rule first, which lets its values leave the regions`,
  );
}

/** Returns the region of each voting member that has one. Throws RpcError unless these include all of `regions`. */
export function checkRegionsExist(regions: readonly string[], members: PlanInput['members']): string[] {
  const present = votingMembers(members).flatMap((id) => members.regions.get(id) ?? []);
  const missing = regions.find((region) => !present.includes(region));
  if (missing !== undefined) {
    const known = [...new Set(present)].sort().join(', ');
    const hint = known === '' ? 'start the members with --region' : `the regions are ${known}`;
    refuse(Code.failedPrecondition, `no voting member is in region "${missing}": ${hint}`);
  }
  return present;
}

function checkMembers(regions: readonly string[], { members, placement }: PlanInput): void {
  const voting = votingMembers(members);
  const present = checkRegionsExist(regions, members);
  const factor = placement.factorSource === FactorSource.OPERATOR ? placement.replicationFactor : VOTERS_MIN;
  const needed = Math.min(factor, voting.length);
  const count = present.filter((region) => regions.includes(region)).length;
  if (count >= needed) return;
  refuse(
    Code.failedPrecondition,
    `the rule needs ${needed} voting members in ${regions.join(', ')}, but there ${count === 1 ? 'is 1' : `are ${count}`}: add members there, name more regions, or lower the replication factor with "kvctl partition balance"`,
  );
}
