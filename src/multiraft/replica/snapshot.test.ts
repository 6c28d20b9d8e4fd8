import { expect, it } from 'vitest';
import { SnapshotChunk } from '../../../proto/gen/peer.js';
import type { MvccStore } from '../../mvcc/state-machine.js';
import type { Runtime } from '../../runtime/ports.js';
import type { Peer, PeerResponseFn } from '../transport/peer.js';
import { SnapshotSender } from './snapshot.js';

const confOf = (...voters: bigint[]) => ({
  voters,
  learners: [],
  votersOutgoing: [],
  learnersNext: [],
  autoLeave: false,
});

it('a snapshot carries the configuration of its state, even if a later one has been applied', async () => {
  const store = {
    confState: confOf(1n, 2n, 3n),
    exportSnapshot: async () => ({
      index: 7,
      term: 2,
      confState: confOf(1n, 2n),
      chunks: (async function* () {
        yield Buffer.from('state');
      })(),
    }),
  };
  const logger = { child: () => logger, info: () => {}, warn: () => {} };
  const runtime = { logger, random: { below: () => 0 } };
  const notifications: bigint[][] = [];
  const peer = {
    id: 2n,
    up: true,
    snapshotsSending: 0,
    call(_group: number, _method: number, _term: number, body: Uint8Array, response: PeerResponseFn) {
      notifications.push(SnapshotChunk.decode(body).meta?.confState?.voters ?? []);
      response(undefined, Buffer.alloc(0));
    },
  };
  const sender = new SnapshotSender(1, store as unknown as MvccStore, runtime as unknown as Runtime);
  expect(await sender.send(peer as unknown as Peer, 2)).toBe(true);
  expect(notifications).toEqual([[1n, 2n]]);
});
