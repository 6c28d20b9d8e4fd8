import { expect, it } from 'vitest';
import { PeerLineage } from '../../../proto/gen/peer.js';
import { Scheduler, turn } from '../../../test/support/fakes/scheduler.js';
import { Admission } from './admission.js';
import type { Lineage } from './lineage.js';

const peer = (memberId: bigint, directoryId: bigint): PeerLineage =>
  PeerLineage.decode(PeerLineage.encode({ memberId, directories: [{ memberId, directoryId }] }));

it('a peer that is admitted while data directory IDs are being saved waits for a write that includes its own', async () => {
  const finishWrite: (() => void)[] = [];
  let onDisk: Lineage = {
    incarnation: 0n,
    clusterVersion: 0,
    formerIncarnation: 0n,
    legacy: false,
    directories: new Map([[1n, 10n]]),
  };
  const admission = new Admission({
    self: 1n,
    dataDir: '/data',
    recorded: onDisk,
    replicas: {
      isBlank: () => true,
      isCandidate: () => false,
      isAlone: () => false,
      hasProtectedData: () => false,
      hasPublished: () => false,
    },
    runtime: new Scheduler().host().runtime,
    ask: async () => [],
    markRefused: async () => {},
    save: async (lineage) => {
      await new Promise<void>((resolve) => finishWrite.push(resolve));
      onDisk = lineage;
    },
    fail: (error) => expect.unreachable(String(error)),
  });

  admission.merge(peer(2n, 20n));
  admission.merge(peer(3n, 30n));
  const knownWhenAdmitted = admission.saving?.then(() => [...onDisk.directories.keys()].sort());
  while (finishWrite.length > 0) {
    finishWrite.shift()?.();
    await turn();
  }
  expect(await knownWhenAdmitted).toEqual([1n, 2n, 3n]);
});
