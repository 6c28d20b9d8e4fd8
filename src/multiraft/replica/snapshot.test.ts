import { expect, it, vi } from 'vitest';
import { type PeerCall, SnapshotChunk } from '../../../proto/gen/peer.js';
import { Scheduler } from '../../../test/support/fakes/scheduler.js';
import { crc32 } from '../../checksum.js';
import type { MvccStore } from '../../mvcc/state-machine.js';
import type { Runtime } from '../../runtime/ports.js';
import type { Peer, PeerResponseFn } from '../transport/peer.js';
import type { GroupParts } from './replica-context.js';
import { Installer, type InstallerHost, SnapshotSender } from './snapshot.js';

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

it('the receiver logs the start of a transfer and the installation, but not the first state of a group', async () => {
  const lines: unknown[] = [];
  const host = {
    self: 2n,
    logger: { info: (fields: object, text: string) => lines.push([text, fields]) },
    timers: {
      after(_ms: number, fire: () => void) {
        installer.installed();
        queueMicrotask(fire);
      },
    },
    take() {
      installer.busy = true;
    },
  };
  const parts = { id: 3, state: { replace: () => ({ put: async () => {} }) } };
  const installer = new Installer(parts as unknown as GroupParts, host as unknown as InstallerHost);
  await installer.installFirst(1, [2n], undefined);
  expect(lines).toEqual([]);

  const send = (seq: number, last: boolean): Promise<unknown> => {
    const [meta, data] = [{ index: 7, term: 2, confState: confOf(2n, 26n), id: 1 }, Buffer.alloc(0)];
    const body = SnapshotChunk.encode({ group: 3, meta, seq, last, crc32: crc32(data), data, term: 2 });
    return new Promise((resolve) => installer.chunkFrom(26n, { body } as PeerCall, resolve));
  };
  const fields = { group: 3, peer: '1a', index: 7 };
  expect(await send(0, false)).toBeUndefined();
  expect(lines).toEqual([['receiving a snapshot', fields]]);
  expect(await send(1, true)).toBeUndefined();
  expect(lines.slice(1)).toEqual([['installed a snapshot', fields]]);
});

it('a complete snapshot reaches the core only after the previous one is installed', async () => {
  const scheduler = new Scheduler();
  const take = vi.fn(() => {
    installer.busy = true;
  });
  const host = { ...scheduler.host().runtime, self: 2n, take };
  const parts = { id: 3, state: { replace: () => ({ put: async () => {} }) } };
  const installer = new Installer(parts as unknown as GroupParts, host as unknown as InstallerHost);
  const installations: Promise<void>[] = [];
  for (const term of [1, 2]) {
    installations.push(installer.installFirst(term, [2n], undefined));
    await scheduler.advance(5);
  }
  for (const taken of [1, 2]) {
    expect(take).toHaveBeenCalledTimes(taken);
    installer.installed();
    await scheduler.advance(5);
  }
  await Promise.all(installations);
});
