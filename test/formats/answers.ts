// Asks a cluster for all that it stores. The writer asks the earlier release, and the tests ask this one.

import { createHash } from 'node:crypto';
import type { KeyValue } from '../../proto/gen/kv.js';
import type { Client } from '../../src/client/index.js';
import type { Release } from './release.js';

/** What a snapshot and a backup keep too. */
export interface Contents {
  /** The last revision that has changed a key. */
  readonly revision: number;
  readonly keys: readonly string[];
  readonly leases: readonly string[];
  readonly users: readonly string[];
  readonly roles: readonly string[];
  readonly limits: readonly string[];
  readonly routingRules: readonly string[];
}

export interface History {
  readonly compactRevision: number;
  /** The keys at `compactRevision`. */
  readonly oldestKeys: readonly string[];
  /** All events after `compactRevision`, in their order. */
  readonly events: readonly string[];
}

export interface Answers {
  readonly contents: Contents;
  readonly history: History;
  readonly clusterId: string;
  readonly members: readonly string[];
  readonly partitions: readonly string[];
  readonly alarms: readonly string[];
}

/** The `expected.json` of a cluster's fixture. */
export interface Expected {
  /** The data format of the members' directories. */
  readonly format: number;
  /** The flags that the members need. */
  readonly flags: readonly string[];
  /** The user who may read everything. Absent if the cluster has no login. */
  readonly username?: string;
  /** The answers after a restart on the fixture's data. */
  readonly cluster: Answers;
  /** The answers when the snapshot was saved. The backup has reached their revision. Absent if there is neither. */
  readonly saved?: Answers;
}

/** The `expected.json` of a single member's fixture. */
export type ExpectedOfMember = Pick<Answers, 'contents' | 'history'>;

const VALUE_BYTES_SHOWN_MAX = 40;

const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString();

function describeKey({ key, value, createRevision, modRevision, version, lease }: KeyValue): string {
  const shown = value.length > VALUE_BYTES_SHOWN_MAX ? createHash('sha1').update(value).digest('base64') : text(value);
  return `${text(key)}=${shown} created ${createRevision} modified ${modRevision} version ${version} lease ${lease}`;
}

async function leasesOf({ lease }: Client): Promise<string[]> {
  const described = (await lease.list()).map(async (id) => {
    const { grantedTtlSeconds, keys } = await lease.timeToLive(id, { keys: true });
    return `${id} for ${grantedTtlSeconds} s: ${keys.map(text).sort().join(' ')}`;
  });
  return (await Promise.all(described)).sort();
}

async function usersOf({ users }: Client): Promise<string[]> {
  return Promise.all((await users.list()).map(async (name) => `${name}: ${await users.roles(name)}`));
}

async function rolesOf({ roles }: Client): Promise<string[]> {
  const described = (await roles.list()).map(async (name) => {
    // This role stores no permissions, and the releases differ in what they report for it.
    const permissions = name === 'root' ? [] : await roles.permissions(name);
    return `${name}: ${permissions.map(({ permType, key, rangeEnd }) => `${permType} ${text(key)} ${text(rangeEnd)}`)}`;
  });
  return Promise.all(described);
}

/** The last change of the cluster's keys must be a put. */
export async function contentsOf({ protocol }: Release, client: Client): Promise<Contents> {
  const { kvs } = await client.kv.from('\0');
  const { limits } = await client.call(protocol.LimitsService.list, {}, 'read');
  const { rules } = await client.call(protocol.RoutingService.list, {}, 'read');
  return {
    revision: Math.max(...kvs.map(({ modRevision }) => modRevision)),
    keys: kvs.map(describeKey),
    leases: await leasesOf(client),
    users: await usersOf(client),
    roles: await rolesOf(client),
    limits: limits.map(({ name, user, prefix, keys, rate }) => `${name}: ${[user, text(prefix), keys, rate]}`),
    routingRules: rules.map(({ prefix, segments }) => `${text(prefix)} +${segments}`),
  };
}

/** Reads the history up to `revision`. The cluster must have been compacted. */
export async function historyOf({ library }: Release, client: Client, revision: number): Promise<History> {
  const compactRevision = await eventsOf(client, 1, revision).then(
    () => Promise.reject(new Error('the cluster has no compaction')),
    (error: unknown) => (error instanceof library.WatchCompactedError ? error.compactRevision : Promise.reject(error)),
  );
  const { kvs } = await client.kv.from('\0', { revision: compactRevision });
  const events = await eventsOf(client, compactRevision + 1, revision);
  return { compactRevision, oldestKeys: kvs.map(describeKey), events };
}

async function eventsOf({ watch }: Client, startRevision: number, lastRevision: number): Promise<string[]> {
  const described: string[] = [];
  for await (const { events } of watch.prefix('', { startRevision, prevKv: true })) {
    for (const { type, kv, prevKv } of events)
      described.push(`${type} ${describeKey(kv as KeyValue)} after ${prevKv?.modRevision}`);
    if (events.some(({ kv }) => kv?.modRevision === lastRevision)) break;
  }
  return described;
}

export async function answersOf(release: Release, client: Client): Promise<Answers> {
  const contents = await contentsOf(release, client);
  const { header, partitions } = await client.call(release.protocol.PartitionsService.list, {}, 'read');
  return {
    contents,
    history: await historyOf(release, client, contents.revision),
    clusterId: `${header?.clusterId}`,
    members: (await client.cluster.members()).map(({ ID, name, peerURLs }) => `${name} ${ID} ${peerURLs}`).sort(),
    partitions: partitions
      .filter(({ voters }) => voters.length > 0)
      .map(({ number, slots, keys, voters }) => `${number}: ${slots} slots, ${keys} keys, ${voters.length} voters`),
    alarms: (await client.maintenance.alarms()).map(({ memberID, alarm }) => `${alarm} of ${memberID}`),
  };
}
