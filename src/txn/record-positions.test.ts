// I4 of docs/design/rules.md. A restarted replica orders its idempotency records differently from the others, so a position among
// them is valid only in the term in which it was reported.

import { expect, it, onTestFinished, vi } from 'vitest';
import { OnceWrite } from '../../proto/gen/answers.js';
import { PutRequest } from '../../proto/gen/rpc.js';
import { TxnMoving } from '../../proto/gen/txn.js';
import { MovingCluster } from '../../test/support/fakes/moving-cluster.js';
import { PeerMethod } from '../multiraft/group-handle.js';
import { CommandKind } from '../mvcc/state-machine-types.js';

it('a new partition leader also sends the idempotency records before the position that its predecessor reported', async () => {
  const cluster = await MovingCluster.start();
  onTestFinished(() => cluster.close());
  const [key = ''] = await cluster.fill(1);
  const request = PutRequest.encode({ key: Buffer.from(key) });
  const write = OnceWrite.encode({ id: { name: 'a' }, kind: CommandKind.put, request });
  const source = cluster.partition(1);
  const first = await source.propose(CommandKind.once, write);

  // The first leader reports a position beyond the record without having sent it, and is then replaced.
  const callLeader = source.callLeader.bind(source);
  const firstTerm = source.leadership.term;
  let hasReported = false;
  vi.spyOn(source, 'callLeader').mockImplementation(async (method, body) => {
    const response = await callLeader(method, body);
    if (method !== PeerMethod.txnMove || source.leadership.term !== firstTerm) return response;
    const moving = TxnMoving.decode(response);
    const answersIndex = source.store.appliedIndex;
    hasReported ||= moving.answers.length > 0;
    return TxnMoving.encode({ ...moving, answers: [], answersIndex, moreAnswers: true, answersLeftBytes: 1 });
  });
  cluster.edit({ slots: { from: 1, to: 3, all: true } });
  await cluster.scheduler.advance(100);
  expect([hasReported, cluster.placesOf(key)]).toEqual([true, [1]]);
  source.depose(false);
  await source.lead();
  await cluster.scheduler.advance(60_000);

  expect(cluster.placesOf(key)).toEqual([3]);
  const retry = await cluster.partition(3).propose(CommandKind.once, write);
  expect(retry.revision).toBe(first.revision);
});
