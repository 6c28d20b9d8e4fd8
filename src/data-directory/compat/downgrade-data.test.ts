import { describe, expect, it } from 'vitest';
import { SimDisk } from '../../../jepsen-lite/runtime/sim-disk.js';
import { SimWorld } from '../../../jepsen-lite/runtime/sim-world.js';
import { OnceWrite } from '../../../proto/gen/answers.js';
import { LimitTable } from '../../../proto/gen/limits.js';
import { RoutingTable } from '../../../proto/gen/routing.js';
import { TxnRequest } from '../../../proto/gen/rpc.js';
import { TxnStaged } from '../../../proto/gen/txn.js';
import { User, UserChange, UserTable } from '../../../proto/gen/users.js';
import { encodeCommand } from '../../mvcc/format/command.js';
import { putDeferredDeletions } from '../../mvcc/format/deferred-deletions.js';
import { encodeCheckpoints } from '../../mvcc/format/lease-checkpoints.js';
import { CommandKind } from '../../mvcc/state-machine-types.js';
import { putFirstLimits } from '../../mvcc/tables/limit-table.js';
import { putFirstTable } from '../../mvcc/tables/routing-record.js';
import { nameIn, TxnTable } from '../../mvcc/tables/txn-table.js';
import { putFirstUsers } from '../../mvcc/tables/user-table.js';
import { EntryType } from '../../raft/raft-types.js';
import type { Runtime } from '../../runtime/ports.js';
import { LockedDirectory } from '../../storage/locked-directory.js';
import type { StateBatch } from '../../storage/storage-types.js';
import { openStores } from '../../storage/stores.js';
import { identityFileIn } from '../member-identity.js';
import { writeEarlierFormat } from './downgrade-data.js';

const FILE = identityFileIn('/a');
const CLEARING = encodeCheckpoints([{ id: 7n, grantIndex: 1, version: 0, remainingMs: 0 }]);
const MOVED: RoutingTable = { ...RoutingTable.empty(), version: 3, hasMoved: true };

interface Contents {
  readonly grows?: boolean;
  /** An entry that is not applied yet, unless `isApplied`. */
  readonly command?: readonly [kind: number, payload?: Uint8Array];
  readonly isApplied?: boolean;
  readonly state?: (batch: StateBatch) => void;
}

/** A stopped member of data format 5. */
async function memberWith({ grows = false, command = [CommandKind.put], isApplied = false, state: fill }: Contents) {
  const world = new SimWorld(1);
  const disk = new SimDisk(world);
  const clock = { monotonicMs: () => world.nowMs, wallMs: () => 0 };
  const runtime = { disk, clock, timers: world } as unknown as Runtime;
  const wait = <T>(work: Promise<T>): Promise<T> => world.wait(work, 10_000);
  await disk.writeFile(FILE, Buffer.from(JSON.stringify({ format: 5, grows })));
  const { log, state } = await wait(openStores('/a/member', runtime));
  const group = await log.openGroup(1);
  const entries = [
    new Uint8Array(),
    encodeCommand(command[0] as CommandKind, 1n, 1, command[1] ?? new Uint8Array()),
  ].map((data, i) => ({ index: i + 1, term: 1, type: EntryType.normal, data }));
  const hardState = { term: 1, vote: 0n, commit: 0 };
  await wait(new Promise<void>((resolve) => group.submit({ entries, hardState, snapshot: undefined }, true, resolve)));
  const stored = await wait(state.openGroup(1));
  const batch = stored.batch();
  fill?.(batch);
  await wait(isApplied ? stored.commit(batch, { index: 2, term: 1 }) : stored.write(batch));
  await wait(log.close());
  await wait(state.close());
  return {
    disk,
    downgrade: (format?: number): Promise<void> => wait(writeEarlierFormat('/a', runtime, format)),
    /** The log's last index, and the number of its commands. */
    log: async (): Promise<[number, number]> => {
      const reopened = await (await wait(openStores('/a/member', runtime))).log.openGroup(1);
      const { firstIndex, lastIndex } = reopened;
      const kept = firstIndex > lastIndex ? [] : reopened.entries(firstIndex, lastIndex + 1, 1_000);
      return [lastIndex, kept.filter(({ data }) => data.length > 0).length];
    },
    /** The recorded format, and whether the log is in a LevelDB. */
    found: async (): Promise<[number, boolean]> => [
      JSON.parse(Buffer.from((await disk.readFile(FILE)) ?? []).toString()).format,
      await disk.hasStore('/a/member/log'),
    ],
  };
}

const users = UserTable.decode(UserTable.encode({ users: [{ name: 'root' }] }));
const limits = LimitTable.decode(LimitTable.encode({ limits: [{}] }));
const writeOf = (user: string): Contents => ({
  command: [CommandKind.once, OnceWrite.encode({ id: { name: 'a', user, isolated: true } })],
});

const ADD = TxnRequest.encode({ failure: [{ requestTxn: { success: [{ requestAdd: { key: Buffer.of(1) } }] } }] });
const ADD_ONCE = OnceWrite.encode({ id: { name: 'a' }, kind: CommandKind.txn, request: ADD });

const DELETION = { revision: 2, id: 0, sub: 0, start: 'a', end: 'b', leases: [] };
const BCRYPT = { password: `$2a$10$${'a'.repeat(53)}` };
const bcryptUsers = { ...users, users: [{ ...User.empty(), name: 'root', ...BCRYPT }] };

const STAGED: TxnStaged = { ...TxnStaged.empty(), name: { term: 1, number: 1 }, contents: Buffer.of(1) };

/** A partition that has stored its staged changes. If `hasEnded`, it has stored the transaction's outcome after that. */
const withStagedChanges = (hasEnded: boolean): Contents => ({
  state: (batch) => {
    const txns = new TxnTable();
    txns.prepare(batch, nameIn(STAGED), 1);
    txns.stage(STAGED);
    txns.write(batch);
    if (hasEnded) txns.end(batch, nameIn(STAGED));
    txns.write(batch);
  },
});

describe.each([2, 4])('a downgrade to format %i', (format) => {
  it.each<[what: string, contents: Contents, reason: string, formats: readonly number[]]>([
    ['fixed partitions', {}, '', []],
    ['--partitions auto', { grows: true }, '--partitions auto', [2, 4]],
    ['moved keys', { state: (batch) => putFirstTable(batch, MOVED) }, 'keys have moved', [2, 4]],
    ['a move in the log', { command: [CommandKind.route, RoutingTable.encode(MOVED)] }, 'keys have moved', [2, 4]],
    ['users', { state: (batch) => putFirstUsers(batch, users) }, 'users or roles', [2]],
    ['users in the log', { command: [CommandKind.changeUsers] }, 'users or roles', [2]],
    [
      'bcrypt passwords',
      { state: (batch) => putFirstUsers(batch, bcryptUsers) },
      format === 2 ? 'users' : 'bcrypt',
      [2, 4],
    ],
    [
      'a bcrypt password in the log',
      { command: [CommandKind.changeUsers, UserChange.encode(BCRYPT)] },
      'bcrypt',
      [2, 4],
    ],
    ['limits', { state: (batch) => putFirstLimits(batch, limits) }, 'has limits', [2]],
    ['limits in the log', { command: [CommandKind.changeLimits] }, 'has limits', [2]],
    ['an anonymous idempotency key in the log', writeOf(''), '', []],
    ["a user's idempotency key in the log", writeOf('anna'), 'stop it cleanly', [2, 4]],
    ['an add in the log', { command: [CommandKind.txn, ADD] }, 'unapplied add', [2, 4]],
    ['an idempotent add in the log', { command: [CommandKind.once, ADD_ONCE] }, 'unapplied add', [2, 4]],
    ['a time sample in the log', { command: [CommandKind.recordTime] }, '', []],
    [
      'an interrupted mass deletion',
      { state: (batch) => putDeferredDeletions(batch, [DELETION]) },
      'interrupted',
      [2, 4],
    ],
    ['staged changes', withStagedChanges(false), 'across partitions was interrupted', [2, 4]],
    ['staged changes whose transaction has ended', withStagedChanges(true), '', []],
    ['candidates in the log', { command: [CommandKind.txnPrepareStaged] }, 'across partitions was interrupted', [2, 4]],
    ['final changes in the log', { command: [CommandKind.txnStage] }, 'across partitions was interrupted', [2, 4]],
    ['a cleared checkpoint', { command: [CommandKind.leaseCheckpoint, CLEARING] }, 'unapplied lease renewal', [2, 4]],
    ['the end of the upgrade in the log', { command: [CommandKind.raiseClusterVersion] }, 'let it catch up', [2, 4]],
    ['a newer command', { command: [63] }, 'command of kind 63', [2, 4]],
  ])('succeeds only if the target release can read the data: %s', async (_, contents, reason, refusedBy) => {
    const member = await memberWith(contents);
    const isRefused = refusedBy.includes(format);
    if (isRefused) await expect(member.downgrade(format)).rejects.toThrow(reason);
    else for (let times = 0; times < 2; times++) await member.downgrade(format);
    expect(await member.found()).toEqual(isRefused ? [5, false] : [format, format === 2]);
  });
});

it.each([
  [CommandKind.put, true, 1],
  [CommandKind.recordTime, true, 0],
  [CommandKind.recordTime, false, 0],
  [CommandKind.leaseCheckpoint, true, 0],
  [CommandKind.leaseCheckpoint, false, 0],
])('a downgrade leaves no entry that would stop a member (kind %i, applied: %s)', async (kind, isApplied, commands) => {
  const { downgrade, log } = await memberWith({ command: [kind], isApplied });
  await downgrade(4);
  expect(await log()).toEqual([2, commands]);
});

it('a downgrade drops an applied add, which a lagging member would reject', async () => {
  const { downgrade, log } = await memberWith({ command: [CommandKind.once, ADD_ONCE], isApplied: true });
  await downgrade(4);
  expect(await log()).toEqual([2, 0]);
});

it('a downgrade is refused while a process of this release or an earlier one has the directory open', async () => {
  const { disk, downgrade, found } = await memberWith({});
  const current = await LockedDirectory.lock({ dataDir: '/a' }, disk);
  await expect(downgrade()).rejects.toThrow('in use by another process');
  await current.release();
  const earlier = await disk.openStore('/a/member/state');
  await expect(downgrade()).rejects.toThrow('in use by another process');
  expect(await found()).toEqual([5, false]);
  await earlier.close();
  await downgrade();
  expect(await found()).toEqual([2, true]);
});

it('a downgrade refuses formats that it does not know', async () => {
  const { disk, downgrade } = await memberWith({});
  await expect(downgrade(3)).rejects.toThrow('--data-format: 3 is not 2 or 4');
  await disk.writeFile(FILE, Buffer.from('{"format":99}'));
  await expect(downgrade()).rejects.toThrow('has data format 99');
});
