import { type Client, type KeyValue, op, when } from '../../src/client/index.js';
import { checkBank } from '../checkers/bank.js';
import { NoEffect, operate, textOf, workload } from './operate.js';
import type { Worker, World } from './types.js';

const ACCOUNTS = 6;
const FIRST_BALANCE = 100;

/** Bank accounts whose total balance never changes. */
export class Accounts {
  readonly #world: World;
  /** Key prefix. Each account is hashed separately, so the accounts spread over the partitions. */
  readonly prefix: string;
  readonly #names = Array.from({ length: ACCOUNTS }, (_, i) => `a${i}`);

  constructor(world: World, prefix: string) {
    this.#world = world;
    this.prefix = prefix;
  }

  async open({ kv }: Client): Promise<void> {
    const puts = this.#names.map((name) => op.put(this.prefix + name, String(FIRST_BALANCE)));
    await kv
      .txn()
      .do(...puts)
      .commit();
  }

  balancesOf(kvs: readonly KeyValue[]): Record<string, number> {
    const entries = kvs.map((found) => [textOf(found.key).slice(this.prefix.length), Number(textOf(found.value))]);
    return Object.fromEntries(entries);
  }

  /** Runs and records a `transfer` {from, to, amount}. The result also has its revision. */
  async transfer(worker: Worker, { kv }: Client): Promise<void> {
    const { random } = this.#world;
    const [from, to] = [this.#names[random.below(ACCOUNTS)] as string, this.#names[random.below(ACCOUNTS)] as string];
    const amount = 1 + random.below(20);
    if (from === to) return;
    const [a, b] = [this.prefix + from, this.prefix + to];
    const read = async (key: string) => {
      const found = await kv.get(key).catch((error) => {
        throw new NoEffect((error as Error).message);
      });
      return { value: Number(textOf(found?.value)), revision: found?.modRevision ?? 0 };
    };
    await operate(this.#world, worker, 'transfer', { from, to, amount }, 'write', async () => {
      const balances = { from: await read(a), to: await read(b) };
      if (balances.from.value < amount) throw new NoEffect('not enough');
      const txn = kv
        .txn()
        .if(when.modRevision(a, '=', balances.from.revision), when.modRevision(b, '=', balances.to.revision))
        .do(op.put(a, String(balances.from.value - amount)), op.put(b, String(balances.to.value + amount)));
      const { succeeded, header } = await txn.commit();
      if (!succeeded) throw new NoEffect('something changed meanwhile');
      return { from, to, amount, revision: header?.revision ?? 0 };
    });
  }
}

export const bank = workload(
  'bank',
  'transfers between accounts, and reads of all of them: the total never changes',
  4,
  (world, clients) => {
    const accounts = new Accounts(world, 'bank-');
    return {
      prepare: () => accounts.open(clients[0]),
      step(worker, client) {
        if (world.random.float() >= 0.4) return accounts.transfer(worker, client);
        return operate(world, worker, 'read', null, 'read', async () => {
          const { kvs } = await client.kv.prefix(accounts.prefix);
          return accounts.balancesOf(kvs);
        });
      },
      check: (history) => [checkBank(history)],
    };
  },
);
