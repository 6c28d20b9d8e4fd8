// Crashes at every step of the operations that write both stores of a replica, and during the following start.

import { describe, expect, it } from 'vitest';
import { SimDisk } from '../../../jepsen-lite/runtime/sim-disk.js';
import { SimWorld } from '../../../jepsen-lite/runtime/sim-world.js';
import { PutRequest } from '../../../proto/gen/rpc.js';
import type { NodeConfig } from '../../config.js';
import { encodeCommand } from '../../mvcc/format/command.js';
import { CommandKind } from '../../mvcc/state-machine-types.js';
import { NO_CONF } from '../../raft/conf-change.js';
import { message } from '../../raft/message.js';
import { type Entry, EntryType, type HardState, MessageType } from '../../raft/raft-types.js';
import { openLogStore } from '../../storage/shared-log.js';
import { openStateStore } from '../../storage/shared-state.js';
import type { LogPoint } from '../../storage/storage-types.js';
import type { MultiRaft } from '../host.js';
import { openGroup } from './open.js';
import { giveUp } from './reconcile.js';
import type { GroupParts } from './replica-context.js';

const STEP_MS = 0.1;
const config = {
  quotaBytes: 0,
  maxTxnOps: 128,
  preVote: true,
  snapshotCount: 10_000,
  heartbeatMs: 100,
  electionMs: 1_000,
};
const logger = { debug() {}, info() {}, warn() {}, error() {}, child: () => logger };

class Machine {
  readonly world: SimWorld;
  readonly disk: SimDisk;

  constructor(seed = 1) {
    this.world = new SimWorld(seed);
    this.disk = new SimDisk(this.world);
  }

  /** Opens the replica the way a node does. */
  async #open(): Promise<GroupParts> {
    const clock = { monotonicMs: () => this.world.nowMs, wallMs: () => 0 };
    const host = {
      self: 1n,
      runtime: { logger, random: { below: () => 0 } },
      disks: {},
      addGroup: (parts: GroupParts) => parts,
    } as unknown as MultiRaft;
    const opened = await openGroup({
      id: 1,
      voters: [1n, 2n, 3n],
      config: config as unknown as NodeConfig,
      log: await openLogStore({ disk: this.disk, clock }, 'log'),
      state: await openStateStore({ disk: this.disk }, 'state'),
      host,
      sequenced: false,
    });
    return opened as unknown as GroupParts;
  }

  open(): Promise<GroupParts> {
    return this.world.wait(this.#open(), 1_000);
  }

  /** Cuts the power `steps` after `work` begins. Returns true if the work had finished by then. */
  async cut(work: () => Promise<unknown>, steps: number): Promise<boolean> {
    let over = false;
    let failure: Error | undefined;
    void work().then(
      () => {
        over = true;
      },
      (error) => {
        failure = error;
      },
    );
    await this.world.advance(steps * STEP_MS);
    this.disk.crash();
    if (failure !== undefined) throw failure;
    return over;
  }

  /** Crashes `steps` into opening the replica, then opens it again. */
  async openAfter(steps: number): Promise<GroupParts> {
    await this.cut(() => this.#open(), steps);
    return this.open();
  }
}

const puts = (from: number, to: number, term: number): Entry[] =>
  Array.from({ length: to - from + 1 }, (_, i) => {
    const payload = PutRequest.encode({ key: Buffer.from(`k${from + i}`), value: Buffer.from('v') });
    const data = encodeCommand(CommandKind.put, 9n, from + i, payload);
    return { term, index: from + i, type: EntryType.normal, data };
  });

interface Written {
  readonly entries?: readonly Entry[];
  readonly hardState?: HardState;
  readonly snapshot?: LogPoint;
}

const write = ({ log }: GroupParts, { entries = [], hardState, snapshot }: Written): Promise<void> =>
  new Promise((done) => log.submit({ entries, hardState, snapshot }, true, done));

/** A voter that has voted in term 3, has 60 entries on disk, and has applied 50 of them. */
async function voter(machine: Machine): Promise<GroupParts> {
  const parts = await machine.open();
  const fill = async (): Promise<void> => {
    await write(parts, { entries: puts(1, 60, 1), hardState: { term: 3, vote: 2n, commit: 50 } });
    await parts.store.apply(puts(1, 50, 1));
    await parts.state.sync();
  };
  await machine.world.wait(fill(), 1_000);
  return parts;
}

/** Whether the replica votes for a candidate whose log ends at entry 55. */
function votesFor55({ raft }: GroupParts, term: number): boolean {
  raft.step(message(MessageType.vote, 1n, term, { from: 2n, index: 55, logTerm: 1 }));
  const response = raft.ready().messagesAfterPersist.find(({ type }) => type === MessageType.voteResponse);
  return response?.reject === false;
}

/** Runs `check` for each combination of a crash during `work` and a crash during the next start. */
async function everywhere(work: (parts: GroupParts) => Promise<void>, check: (parts: GroupParts) => void) {
  let over = false;
  for (let steps = 0; !over; steps++) {
    for (const startSteps of [0, 6, 12]) {
      const machine = new Machine(steps * 7 + startSteps);
      const parts = await voter(machine);
      over = await machine.cut(() => work(parts), steps);
      const again = await machine.openAfter(startSteps);
      expect(again.log.hardState).toMatchObject({ term: 3, vote: 2n });
      expect(again.log.term(again.state.appliedIndex)).toBe(again.state.appliedTerm);
      check(again);
    }
  }
}

describe('after a crash', () => {
  it('a replica that was being discarded is intact or gone, and never votes without the entries it acknowledged', async () => {
    await everywhere(
      ({ log, state }) => giveUp(log, state, { term: 3, vote: 2n, commit: 0 }),
      (parts) => {
        const { log, state, store } = parts;
        const all = [log.lastIndex, state.appliedIndex, store.confState.voters.length];
        expect([
          [60, 50, 3],
          [0, 0, 0],
        ]).toContainEqual(all);
        expect(votesFor55(parts, 4)).toBe(false);
      },
    );
  });

  it('a snapshot is installed completely or not at all, whatever the log held', async () => {
    const install = async (parts: GroupParts, index: number): Promise<void> => {
      const { state } = parts;
      await state.replace().finish({ index, term: 2 });
      const { generation } = state;
      await write(parts, { snapshot: { index, term: 2, confState: NO_CONF, id: 0, generation } });
    };
    for (const index of [52, 90]) {
      await everywhere(
        (parts) => install(parts, index),
        ({ log, state }) =>
          expect([
            [60, 50],
            [index, index],
          ]).toContainEqual([log.lastIndex, state.appliedIndex]),
      );
    }
  });

  it('a newly installed replica is not mistaken for the discarded one', async () => {
    const machine = new Machine();
    const { log, state } = await voter(machine);
    await machine.world.wait(giveUp(log, state, { term: 3, vote: 2n, commit: 0 }), 1_000);
    await machine.world.wait(state.replace().finish({ index: 90, term: 5 }), 1_000);
    machine.disk.crash();
    const again = await machine.open();
    expect([again.log.lastIndex, again.state.appliedIndex]).toEqual([90, 90]);
    // It never voted in the term that came with the snapshot.
    expect(again.log.hardState).toMatchObject({ term: 5, vote: 0n });
  });

  it('a discard begun by a release without the generation marker is completed', async () => {
    const confState = { ...NO_CONF, voters: [1n] };
    const given = new Machine();
    const emptied = { snapshot: { index: 0, term: 0, confState, id: 0 }, hardState: { term: 3, vote: 2n, commit: 0 } };
    await given.world.wait(write(await voter(given), emptied), 1_000);
    given.disk.crash();
    expect(votesFor55(await given.openAfter(9), 4)).toBe(false);

    const installed = new Machine();
    const parts = await voter(installed);
    await installed.world.wait(write(parts, { snapshot: { index: 50, term: 1, confState, id: 0 } }), 1_000);
    await installed.world.wait(write(parts, { entries: puts(51, 80, 1) }), 1_000);
    await installed.world.wait(parts.state.replace().finish({ index: 70, term: 2 }), 1_000);
    installed.disk.crash();
    expect((await installed.openAfter(4)).log.lastIndex).toBe(70);
  });

  it('a log that records no state generation (older release or restore) is checked from the first start on', async () => {
    const machine = new Machine();
    const parts = await voter(machine);
    const confState = { ...NO_CONF, voters: [1n] };
    await machine.world.wait(write(parts, { snapshot: { index: 50, term: 1, confState, id: 0 } }), 1_000);
    machine.disk.crash();
    const { store, state } = await machine.open();
    // Simulate a log that has lost these applied entries.
    await machine.world.wait(store.apply(puts(51, 55, 1)), 1_000);
    await machine.world.wait(state.sync(), 1_000);
    machine.disk.crash();
    await expect(machine.open()).rejects.toThrow('the log ends at entry 50, but entries up to 55 are applied');
  });

  it.each([0, 1])('a state that has lost its records keeps the segments of generation %i', async (generation) => {
    const machine = new Machine();
    const { world, disk } = machine;
    const parts = await machine.open();
    await world.wait(write(parts, { snapshot: { index: 50, term: 1, confState: NO_CONF, id: 0, generation } }), 1_000);
    const appended = parts.state.replace(generation).append('1', { number: 0, offset: 0 }, [Buffer.from('changes')]);
    await world.wait(appended, 1_000);
    disk.crash();
    await expect(machine.open()).rejects.toThrow('the applied state ends at entry 0, the log begins at 51');
    await world.advance(1_000);
    expect([...disk.blockFiles('state').keys()]).toEqual([`1-${generation}-1`]);
  });

  it('applied entries missing from the log are reported as corruption, not treated as a snapshot', async () => {
    const machine = new Machine();
    const parts = await machine.open();
    await machine.world.wait(write(parts, { entries: puts(1, 5, 1) }), 1_000);
    await machine.world.wait(parts.store.apply(puts(1, 9, 1)), 1_000);
    await machine.world.wait(parts.state.sync(), 1_000);
    machine.disk.crash();
    await expect(machine.open()).rejects.toThrow('the log ends at entry 5, but entries up to 9 are applied');
  });
});
