// Takes cluster snapshots during cross-partition bank transfers.

import { SnapshotReader } from '../../src/backup/snapshot-file.js';
import { type Client, EventType, type KeyValue } from '../../src/client/index.js';
import { checkBackup } from '../checkers/backup.js';
import { checkBank } from '../checkers/bank.js';
import type { Json } from '../history/types.js';
import { Accounts } from './bank.js';
import { lastWorker, NoEffect, operate, settled, workload } from './operate.js';
import type { World } from './types.js';

/** Timeout of a snapshot. */
const SNAPSHOT_MS = 12_000;
/** Maximum number of snapshots compared with the cluster's history at the end. */
const COMPARED_MAX = 8;
/** First process number for the final comparisons, above those of all workers. */
const LAST_PROCESS = 10_000;

interface Saved {
  readonly revision: number;
  /** The member had no quorum and sent its local state, which may be stale. */
  readonly unconfirmed: boolean;
  /** The keys with the prefix that were live at that revision. */
  readonly live: ReadonlyMap<string, KeyValue>;
}

export const backup = workload(
  'backup',
  'transfers between accounts, and snapshots of the cluster: each matches the cluster at one revision',
  4,
  (world, clients) => {
    const accounts = new Accounts(world, 'backup-');
    let saved: Saved[] = [];
    return {
      prepare: () => accounts.open(clients[0]),
      step(worker, client) {
        if (world.random.float() >= 0.3) return accounts.transfer(worker, client);
        return operate(world, worker, 'backup', null, 'read', async () => {
          const made = await save(world, client, accounts.prefix);
          saved = [...saved, made].slice(-COMPARED_MAX);
          const { revision, unconfirmed, live } = made;
          return { revision, unconfirmed, balances: accounts.balancesOf([...live.values()]) };
        });
      },
      async finish() {
        for (const [i, { revision, live }] of saved.entries()) {
          await operate(world, lastWorker(LAST_PROCESS + i), 'compare', revision, 'read', async () => {
            const read = () => clients[0].kv.prefix(accounts.prefix, { revision });
            const { kvs } = await settled(world, read).catch((error) => {
              throw new NoEffect((error as Error).message);
            });
            return { revision, differing: differing(live, kvs) };
          });
        }
      },
      check: (history) => [
        checkBank(history.filter(({ f }) => f !== 'compare').map((event) => ({ ...event, ...asRead(event) }))),
        checkBackup(history),
      ],
    };
  },
);

/** Presents a snapshot to the bank checker as a read of all accounts. */
function asRead({ f, type, value }: { f: string; type: string; value: Json }): { f: string; value: Json } {
  if (f !== 'backup') return { f, value };
  return { f: 'read', value: type === 'ok' ? (value as { balances: Json }).balances : null };
}

function save(world: World, { maintenance }: Client, prefix: string): Promise<Saved> {
  const late = new AbortController();
  void world.sleep(SNAPSHOT_MS).then(() => late.abort());
  return keysOfSnapshot(maintenance.snapshot({ signal: late.signal, plaintext: true }), prefix);
}

export async function keysOfSnapshot(pieces: AsyncIterable<Uint8Array>, prefix: string): Promise<Saved> {
  const file = new SnapshotReader('the snapshot', pieces);
  const live = new Map<string, KeyValue>();
  /** Per key, the revision at which it migrated from another partition. */
  const arrived = new Map<string, number>();
  let [revision, unconfirmed] = [0, false];
  for await (const { head, events } of file.blocks()) {
    if (head !== undefined) ({ revision, unconfirmed } = head);
    for (const { type, kv, came } of events) {
      const key = Buffer.from(kv?.key ?? []).toString('latin1');
      if (kv === undefined || !key.startsWith(prefix)) continue;
      if (type === EventType.PUT) {
        live.set(key, kv);
        arrived.set(key, came);
        // The snapshot may list a key's arrival in its new partition before its deletion from the old one.
      } else if (came === 0 || arrived.get(key) !== came) live.delete(key);
    }
  }
  return { revision, unconfirmed, live };
}

/** The keys that differ between the snapshot and the cluster. */
function differing(live: ReadonlyMap<string, KeyValue>, kvs: readonly KeyValue[]): string[] {
  const shown = ({ createRevision, modRevision, version, lease, value }: KeyValue): string =>
    `${createRevision} ${modRevision} ${version} ${lease} ${Buffer.from(value).toString('latin1')}`;
  const theirs = new Map(kvs.map((kv) => [Buffer.from(kv.key).toString('latin1'), shown(kv)]));
  const keys = new Set([...live.keys(), ...theirs.keys()]);
  return [...keys].filter((key) => {
    const kv = live.get(key);
    return (kv && shown(kv)) !== theirs.get(key);
  });
}
