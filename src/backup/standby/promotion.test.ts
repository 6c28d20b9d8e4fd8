import { expect, it } from 'vitest';
import { ChangeBatch } from '../../../proto/gen/changes.js';
import { KeyValue } from '../../../proto/gen/kv.js';
import { SnapshotChange } from '../../../proto/gen/snapshot.js';
import { StandbyPromoteRequest } from '../../../proto/gen/standby.js';
import type { Runtime } from '../../runtime/ports.js';
import type { Failover } from './failover.js';
import type { Follower } from './follower.js';
import { promoteWhenCaughtUp } from './promotion.js';

const QUIET_MS = 2_000;
const START = 10;

/** Promotes a standby whose stream delivers the source's writes of the quiet period only after that has ended. */
function promoteWithLateWrites(keys: readonly string[]) {
  let nowMs = 0;
  const store = { revision: START };
  const source = { status: async () => ({ revision: START + keys.length }) };
  const idle = { ...ChangeBatch.empty(), after: START, revision: START };
  const follower = {
    copier: { partition: { store } },
    withControl: (_: AbortSignal, use: (...connected: unknown[]) => Promise<unknown>) => use(source, undefined, START),
    async *changes() {
      yield { ...idle, hasAllLeases: true, users: {} };
      nowMs += QUIET_MS;
      yield idle;
      for (const key of keys) {
        const kv = { ...KeyValue.empty(), key: Buffer.from(key), modRevision: store.revision + 1 };
        yield { ...idle, after: store.revision, revision: kv.modRevision, events: [{ ...SnapshotChange.empty(), kv }] };
      }
    },
    copy: async ({ revision }: ChangeBatch) => void Object.assign(store, { revision }),
  } as unknown as Follower;
  const timers = { after: () => ({ cancel: () => {} }) };
  const runtime = { clock: { monotonicMs: () => nowMs }, timers } as unknown as Runtime;
  const failover = { succeed: async () => {} } as Failover;
  return promoteWhenCaughtUp({ follower, failover }, { ...StandbyPromoteRequest.empty(), quietMs: QUIET_MS }, runtime);
}

it("trusts the source's revision, and not a silent stream, at the end of the quiet period", async () => {
  expect(await promoteWithLateWrites([])).toEqual({ revision: START, warning: '' });
  await expect(promoteWithLateWrites(['late'])).rejects.toThrow('written (key "late" changed at revision 11)');
});
