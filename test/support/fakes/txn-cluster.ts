// The partitions and system group of a small cluster without Raft, with cross-partition transactions on one node.

import type { WriteId } from '../../../proto/gen/answers.js';
import { PutRequest, TxnRequest, type TxnRequestInit } from '../../../proto/gen/rpc.js';
import { decodeCommand } from '../../../src/mvcc/format/command.js';
import { CommandKind } from '../../../src/mvcc/state-machine-types.js';
import { Transactions } from '../../../src/txn/coordinator.js';
import { fakeRouter } from './router.js';
import { Scheduler } from './scheduler.js';
import { FakeTxnGroup } from './txn-group.js';

const KEYS: Readonly<Record<string, number>> = { a: 1, b: 2, c: 3, d: 4 };
export const PLENTY_MS = 60_000;

export class TxnCluster {
  readonly scheduler = new Scheduler();
  /** The system group, whose leader coordinates transactions. */
  readonly system: FakeTxnGroup;
  readonly groups: FakeTxnGroup[] = [];
  readonly transactions: Transactions;
  revision = 10;
  /** While true, requests for new revisions get no response. */
  silent = false;
  takes = 0;
  #unanswered: (() => void)[] = [];

  static async start(partitions = 3): Promise<TxnCluster> {
    const scheduler = new Scheduler();
    const { timers, clock, logger } = scheduler.host().runtime;
    let cluster!: TxnCluster;
    const take = (count: number): Promise<number> => cluster.take(count);
    const all = await Promise.all(
      Array.from({ length: partitions + 1 }, (_, id) => FakeTxnGroup.open({ id, take, timers })),
    );
    cluster = new TxnCluster(scheduler, all, { timers, clock, logger });
    for (const group of all) await group.lead();
    return cluster;
  }

  private constructor(
    scheduler: Scheduler,
    all: FakeTxnGroup[],
    runtime: ConstructorParameters<typeof Transactions>[0]['runtime'],
  ) {
    const [system, ...groups] = all as [FakeTxnGroup, ...FakeTxnGroup[]];
    this.scheduler = scheduler;
    this.system = system;
    this.groups = groups;
    this.transactions = new Transactions({
      groups,
      system,
      router: fakeRouter(groups, {
        forKey: (key) => this.groupOf(Buffer.from(key).toString()),
        forRange: (key, end) => (end.length === 0 ? [this.groupOf(Buffer.from(key).toString())] : groups),
        forLease: () => this.groupOf('a'),
      }),
      revisions: {
        take: (count) => this.take(count),
        current: () => this.current(),
      },
      runtime,
    });
  }

  groupOf(key: string): FakeTxnGroup {
    return this.groups[(KEYS[key.charAt(0)] as number) - 1] as FakeTxnGroup;
  }

  take(count: number): Promise<number> {
    this.takes++;
    return new Promise((resolve) => {
      const answer = (): void => {
        const first = this.revision + 1;
        this.revision += count;
        resolve(first);
      };
      if (this.silent) this.#unanswered.push(answer);
      else answer();
    });
  }

  current = async (): Promise<number> => this.revision;

  answerAll(): void {
    this.silent = false;
    for (const answer of this.#unanswered.splice(0)) answer();
  }

  /** Puts all of `keys` in one transaction. */
  put(keys: readonly string[], value: string, more: TxnRequestInit = {}) {
    const success = keys.map((key) => ({ requestPut: { key: Buffer.from(key), value: Buffer.from(value) } }));
    return this.execute(keys, { ...more, success });
  }

  execute(keys: readonly string[], request: TxnRequestInit, once?: WriteId) {
    const groups = keys.map((key) => this.groupOf(key));
    return track(this.transactions.execute(groups, TxnRequest.encode(request), PLENTY_MS, once));
  }

  /** A plain write to a single partition. */
  write(key: string, value: string) {
    const payload = PutRequest.encode({ key: Buffer.from(key), value: Buffer.from(value) });
    return track(this.groupOf(key).propose(CommandKind.put, payload));
  }

  value(key: string): string | undefined {
    const kv = this.groupOf(key).store.current(key)?.kv;
    return kv && `${Buffer.from(kv.value)}@${kv.modRevision}`;
  }

  /** The command kinds in the log of a key's partition, or of the system group for `system`. */
  kinds(of: string): CommandKind[] {
    const { log } = of === 'system' ? this.system : this.groupOf(of);
    return log.map(({ data }) => decodeCommand(data).kind);
  }
}

export interface Tracked<T> {
  value?: T;
  error?: string;
}

export function track<T>(promise: Promise<T>): Tracked<T> {
  const outcome: Tracked<T> = {};
  promise.then(
    (value) => {
      outcome.value = value;
    },
    (error: Error) => {
      outcome.error = error.message;
    },
  );
  return outcome;
}
