// The members' audit logs must name every acknowledged write, and report only changes that the model has too.

import { EventType } from '../../../proto/gen/kv.js';
import { KVService, LeaseService } from '../../../proto/gen/rpc.js';
import { toName } from '../../../src/bytes.js';
import type { RecordFile } from '../../../src/runtime/ports.js';
import { ROOT } from '../../sim/authentication.js';
import type { SimCluster } from '../../sim/cluster.js';
import { show } from '../model/difference.js';
import type { Change } from '../model/history.js';
import type { Call } from '../model/target.js';
import type { Activity, Scene } from './scene.js';

/** A record shortens long keys. The workload's keys differ within this many bytes. */
const COMPARED_BYTES = 500;
/** Time for all replicas to delete the keys of the last lease. */
const APPLY_MS = 2_000;

interface Keys {
  readonly key?: string;
  readonly keyBase64?: string;
  readonly count?: number;
}

/** The fields of docs/reference/security.md that are checked. */
interface AuditRecord {
  readonly method?: string;
  readonly code?: string;
  readonly user?: string;
  readonly revision?: number;
  readonly target?: { readonly ID?: string };
  readonly writes?: readonly Keys[];
  readonly puts?: readonly Keys[];
  readonly morePuts?: number;
  readonly continued?: boolean;
  deleted?: readonly Keys[];
}

const short = (key: Uint8Array): string => toName(key.subarray(0, COMPARED_BYTES));
const nameOf = ({ key, keyBase64 = '' }: Keys = {}): string =>
  short(key === undefined ? Buffer.from(keyBase64, 'base64') : Buffer.from(key));
const hex = (id = 0n): string => BigInt.asUintN(64, id).toString(16);
const isDeletion = ({ type }: Change): boolean => type === EventType.DELETE;
const leasedKeyOf = ({ prevKv, kv }: Change): string => `${hex(prevKv?.lease)} ${short(kv.key)}`;

/** What identifies the record of a successful request. Undefined if it need not have one. */
function subjectOfCall({ method, request, response }: Call): string | undefined {
  if (response === undefined) return undefined;
  if (method === 'put') return `${KVService.put.path} ${short(request.key)}`;
  if (method === 'compact') return `${KVService.compact.path} `;
  if (method === 'leaseGrant') return `${LeaseService.leaseGrant.path} ${hex(response.ID)}`;
  if (method === 'leaseRevoke') return `${LeaseService.leaseRevoke.path} ${hex(request.ID)}`;
  const writes =
    method === 'txn' && response.responses.some((one) => one.responsePut ?? one.responseDeleteRange ?? one.responseAdd);
  return writes || method === 'deleteRange' ? `${KVService[method].path} ${response.header?.revision}` : undefined;
}

const subjectOfRecord = ({ method, writes, target, revision }: AuditRecord): string =>
  `${method} ${method === KVService.put.path ? nameOf(writes?.[0]) : (target?.ID ?? revision ?? '')}`;

export class AuditLogs {
  /** The records of all members. A crash loses none of them. */
  readonly #records: AuditRecord[] = [];

  /** Call it before the members start. */
  prepare(cluster: SimCluster): void {
    const write = (line: string): void => {
      const [record, last] = [JSON.parse(line) as AuditRecord, this.#records.at(-1)];
      if (record.continued && last) last.deleted = [...(last.deleted ?? []), ...(record.deleted ?? [])];
      else this.#records.push(record);
      if (line.includes(ROOT.password)) cluster.failures.push(`an audit record has a password: ${line}`);
    };
    const auditFile: RecordFile = { write, written: 0, lost: 0, close: async () => {} };
    const { startNode } = cluster;
    cluster.startNode = (config, runtime, deps) => startNode(config, runtime, { ...deps, auditFile });
  }

  activity(scene: Scene): Activity {
    return {
      check: async () => {
        if (scene.scenario.isUndisturbed) await scene.sleep(APPLY_MS);
        const records = this.#records.filter(({ revision = 0 }) => revision <= scene.history.revision);
        scene.trace?.(`audit: ${records.length} records`);
        checkRequests(scene, this.#records);
        checkLeaseEnds(scene, records, checkEffects(scene, records));
      },
    };
  }
}

/** Each acknowledged write has a record of its own, with a user if authentication is enabled. */
function checkRequests(scene: Scene, records: readonly AuditRecord[]): void {
  const unused = new Map<string, number>();
  const add = (subject: string, count: number): number => {
    unused.set(subject, (unused.get(subject) ?? 0) + count);
    return unused.get(subject) as number;
  };
  const needsUser = scene.cluster.credentials !== undefined;
  for (const record of records)
    if (record.code === 'OK' && (record.user !== undefined || !needsUser)) add(subjectOfRecord(record), 1);
  const missing = scene.calls.map(subjectOfCall).filter((subject) => subject !== undefined && add(subject, -1) < 0);
  scene.expect('the writes without an audit record', missing, []);
}

/** A transaction or deletion reports exactly the changes of its revision. Returns those revisions. */
function checkEffects(scene: Scene, records: readonly AuditRecord[]): Set<number> {
  const revisions = new Set<number>();
  for (const record of records) {
    const { method, revision = 0, puts = [], morePuts = 0, deleted = [] } = record;
    if (method !== KVService.txn.path && method !== KVService.deleteRange.path) continue;
    if (puts.length + deleted.length === 0) continue;
    revisions.add(revision);
    const changes = scene.history.between(revision, revision)[0]?.changes ?? [];
    const written = changes.filter((one) => !isDeletion(one)).map(({ kv }) => short(kv.key));
    scene.expect(
      `the audit record ${show(record)}`,
      {
        puts: puts.length + morePuts,
        otherKeys: puts.map(nameOf).filter((name) => !written.includes(name)),
        deletions: deleted.reduce((sum, { count = 0 }) => sum + count, 0),
      },
      { puts: written.length, otherKeys: [], deletions: changes.length - written.length },
    );
  }
  return revisions;
}

/** The keys that are reported for a lease were deleted while they had it. Without faults, no deletion is unreported. */
function checkLeaseEnds(scene: Scene, records: readonly AuditRecord[], explained: ReadonlySet<number>): void {
  const reported = new Set(
    records.flatMap(({ target, deleted = [] }) =>
      target?.ID ? deleted.map((one) => `${target.ID} ${nameOf(one)}`) : [],
    ),
  );
  const others = scene.history.revisions.filter(({ revision }) => !explained.has(revision));
  const actual = new Set(others.flatMap(({ changes }) => changes.filter(isDeletion).map(leasedKeyOf)));
  const without = (a: Set<string>, b: Set<string>): string[] => [...a].filter((one) => !b.has(one));
  scene.expect('the audited deletions that did not happen', without(reported, actual), []);
  if (scene.scenario.isUndisturbed)
    scene.expect('the deletions without an audit record', without(actual, reported), []);
}
