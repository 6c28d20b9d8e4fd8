// Administrative requests beside the workload. Any of them may fail, but none may change what the workload sees. What they
// return is compared with the model once that is complete.

import { RoutingService } from '../../../proto/gen/hexkeep.js';
import { EventType } from '../../../proto/gen/kv.js';
import { AlarmType, TxnRequest } from '../../../proto/gen/rpc.js';
import { TimeService } from '../../../proto/gen/time.js';
import { IDEMPOTENCY_KEY } from '../../../proto/metadata.js';
import type { Client } from '../../../src/client/index.js';
import { errors } from '../../../src/errors.js';
import { keysOfSnapshot } from '../../workloads/backup.js';
import { operation } from '../model/validation.js';
import { expectAlarm } from './alarms.js';
import { type Activity, PREFIXES, type Scene } from './scene.js';

export function operator(scene: Scene): Activity {
  const { cluster, dice, history, scenario } = scene;
  const checks: (() => void)[] = [];
  const hashes = new Map<string, number>();
  const weights = {
    ...dice.swarm({ defragment: 1, hash: 1, snapshot: 1, lastDeletion: 2, reuseKey: 2 }),
    rule: scenario.changesRules ? 10 : 0,
    nothing: 1,
  };
  const clientOf = (name: string): Client => cluster.client('operator', { endpoints: [`${name}:2379`] });
  const actions: Record<keyof typeof weights, (client: Client) => Promise<unknown>> = {
    defragment: (client) => client.maintenance.defragment(),
    async hash(client) {
      const { revision } = history;
      const other = clientOf(dice.pick(cluster.names));
      // Until an upgrade is finished, every hash includes the history.
      const withHistory = dice.chance(0.5) || scenario.plan.upgradeAtMs !== undefined;
      const hashAt = (one: Client) => one.maintenance.hashKv(revision, { withHistory });
      const both = await Promise.all([client, other].map(hashAt)).finally(() => other.close());
      for (const { hash, compactRevision } of both) {
        const what = `the hash ${withHistory ? `from revision ${compactRevision} to` : 'at revision'} ${revision}`;
        scene.expect(
          what,
          hash,
          hashes.getOrInsertComputed(what, () => hash),
        );
      }
    },
    async snapshot(client) {
      const { revision, unconfirmed, live } = await keysOfSnapshot(client.maintenance.snapshot(), '');
      const kvs = [...live.values()].sort((a, b) => Buffer.compare(a.key, b.key));
      if (!unconfirmed)
        checks.push(() => scene.expect(`the snapshot at revision ${revision}`, kvs, scene.keysAt(revision)));
    },
    async lastDeletion(client) {
      const { revision } = history;
      const deletions = history.revisions
        .flatMap(({ changes }) => changes)
        .filter(({ type, name }) => type === EventType.DELETE && history.get(name, revision) === undefined);
      if (deletions.length === 0) return;
      const { name, kv } = dice.pick(deletions);
      const expected = deletions.findLast((one) => one.name === name)?.kv.modRevision ?? 0;
      const found = await client.call(TimeService.lastDeletion, { key: kv.key, revision }, 'read');
      checks.push(() => {
        if (!scene.mayBeCompactedAt(expected))
          scene.expect(`the last deletion of ${name} at ${revision}`, found.revision, expected);
      });
    },
    // Of two different writes with one idempotency key, at most one succeeds. The workload has no keys in their range.
    async reuseKey() {
      const metadata = { [IDEMPOTENCY_KEY]: `operator-${dice.uint64()}` };
      const bounds = { key: Buffer.from('x'), rangeEnd: Buffer.from(dice.pick(['', 'y'])) };
      const send = (prevKv: boolean): Promise<unknown> => {
        const request = { ...bounds, prevKv };
        const txn = { ...TxnRequest.empty(), success: [operation({ requestDeleteRange: request })] };
        return scene.target.call(
          dice.pick([
            { method: 'deleteRange', request },
            { method: 'txn', request: txn },
          ]),
          metadata,
        );
      };
      const [first, other] = await Promise.allSettled([send(false), send(true)]);
      if (first.status === 'rejected') return;
      scene.expect('a second write with one idempotency key', other.status, 'rejected');
      scene.expect(
        'the refusal of a retry',
        await send(false).then(() => false, errors.idempotencyKeyReused.is),
        false,
      );
    },
    rule(client) {
      const prefix = Buffer.from(dice.pick(PREFIXES));
      return dice.chance(0.6)
        ? client.call(RoutingService.add, { rule: { prefix, segments: 1 } }, 'write')
        : client.call(RoutingService.remove, { prefix }, 'write');
    },
    async nothing() {},
  };
  const act = (): void => {
    const client = clientOf(dice.pick(cluster.names));
    const close = (): void => client.close();
    void actions[dice.weighted(weights)](client).then(close, close);
  };
  const restart = async (): Promise<void> => {
    await scene.sleep(dice.below(1_500));
    const name = dice.pick(cluster.names);
    scene.trace?.(`${name} gets SIGTERM`);
    await scene.stop(name);
    cluster.reconfigure({ zone: dice.pick(['', '', 'east', 'west']) });
    if (cluster.names.includes(name)) void cluster.start(name);
  };
  return {
    async run() {
      await Promise.all([
        scene.repeat(2_000, act),
        scenario.restarts && scene.repeat(1_000, restart),
        scenario.raisesAlarms && scene.repeat(4_000, () => expectAlarm(scene, scene.client(), AlarmType.NOSPACE)),
      ]);
    },
    async check() {
      for (const check of checks) check();
    },
  };
}
