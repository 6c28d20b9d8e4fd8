import { expect, it } from 'vitest';
import { runFaultyPeer } from '../../../jepsen-lite/sim/faulty-peer.js';
import { TxnExecute } from '../../../proto/gen/txn.js';
import { PeerMethod } from '../../../src/multiraft/group-handle.js';
import { seeds } from '../../support/seeds.js';
import { Scenario } from './scenario.js';

const SEEDS = seeds(3);

it.each(SEEDS)('members keep serving beside one that sends wrong frames (seed %i)', async (seed) => {
  const { failures, falsified, served } = await runFaultyPeer(seed);
  expect(failures).toEqual([]);
  expect(falsified).toBeGreaterThan(20);
  expect(served).toBeGreaterThan(20);
});

it('the coordinator refuses a transaction in a partition that does not exist', async () => {
  const cluster = await Scenario.begin({ partitions: 2 });
  cluster.closeClients();
  const request = TxnExecute.encode({ groups: [1, 502], waitMs: 1_000 });
  const call = cluster.servicesOf('n1').router.system.callLeader(PeerMethod.txnExecute, request, 1_000, { once: true });
  await expect(cluster.wait(call)).rejects.toThrow('no Raft group 502');
  expect(cluster.failures).toEqual([]);
});
