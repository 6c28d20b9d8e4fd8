import { expect, it, vi } from 'vitest';
import { type PeerCall, SnapshotChunk } from '../../../proto/gen/peer.js';
import { Scheduler } from '../../../test/support/fakes/scheduler.js';
import { crc32 } from '../../checksum.js';
import { limits } from '../../limits.js';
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

it('a failed read at the start of a snapshot fails only that transfer', async () => {
  const scheduler = new Scheduler();
  const exportSnapshot = vi
    .fn()
    .mockRejectedValueOnce(Object.assign(new Error('EIO'), { code: 'EIO', syscall: 'read' }))
    .mockResolvedValue({ index: 7, term: 2, confState: confOf(1n, 2n), chunks: [] });
  const call: Peer['call'] = (_group, _method, _term, _body, respond) => respond(undefined, Buffer.alloc(0));
  const peer = { id: 2n, up: true, snapshotsSending: 0, call } as unknown as Peer;
  const logger = { child: () => logger, info: () => {}, warn: () => {} };
  const runtime = { ...scheduler.host().runtime, logger, random: { below: () => 0 } };
  const sender = new SnapshotSender(1, { exportSnapshot } as unknown as MvccStore, runtime as unknown as Runtime);
  const first = sender.send(peer, 2);
  await scheduler.advance(2 * limits.readRetryMs);
  expect([await first, await sender.send(peer, 2)]).toEqual([false, true]);
});

/** A receiver of snapshots at index 7, whose chunks are never the last. */
function receiving() {
  const scheduler = new Scheduler();
  const disk = { isExhausted: false, stagedBytes: 0 };
  const abort = async (): Promise<void> => {
    disk.stagedBytes = 0;
  };
  const importChunk = async (_: unknown, data: Uint8Array): Promise<void> => {
    disk.stagedBytes += data.length;
  };
  const parts = { id: 3, state: { replace: () => ({ abort }) }, store: { importChunk } };
  const logger = { info: () => {}, error: () => {} };
  const host = { ...scheduler.host().runtime, logger, isDiskExhausted: () => disk.isExhausted };
  const installer = new Installer(parts as unknown as GroupParts, host as unknown as InstallerHost);
  const send = (seq: number, bytes: number): Promise<unknown> => {
    const [meta, data] = [{ index: 7, term: 2, confState: confOf(1n, 2n), id: 1 }, Buffer.alloc(bytes)];
    const body = SnapshotChunk.encode({ group: 3, meta, seq, crc32: crc32(data), data, term: 2 });
    return new Promise((resolve) => installer.chunkFrom(1n, { body } as PeerCall, resolve));
  };
  return { scheduler, disk, installer, send };
}

it('a snapshot that exhausts the disk is dropped at once, and refused after a growing pause', async () => {
  const { scheduler, disk, send } = receiving();
  const small = limits.snapshotInReserveBytesMax;
  disk.isExhausted = true;
  for (const factor of [1, 2]) {
    expect([await send(0, small), await send(1, 1)]).toEqual([undefined, undefined]);
    const replies: string[] = [];
    void send(2, 1).then((error) => replies.push(String(error)));
    await scheduler.advance(factor * limits.snapshotNoSpacePauseMsMin - 100);
    expect([disk.stagedBytes, replies]).toEqual([0, []]);
    await scheduler.advance(200);
    expect(replies).toEqual([expect.stringContaining('does not fit')]);
  }
  disk.isExhausted = false;
  for (const seq of [0, 1, 2]) await send(seq, small);
  expect(disk.stagedBytes).toBe(3 * small);
});

it('an unfinished snapshot is dropped once the log has overtaken it', async () => {
  const { disk, installer, send } = receiving();
  await send(0, 10);
  installer.applied(6);
  expect(disk.stagedBytes).toBe(10);
  installer.applied(7);
  expect(disk.stagedBytes).toBe(0);
});
