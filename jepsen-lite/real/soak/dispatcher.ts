// Starts, updates and ends rides, and compares reads with its model. A ride is a key with a random name and its own lease.

import { type Client, op, when } from '../../../src/client/index.js';
import { errors } from '../../../src/errors.js';
import type { Random } from '../../workloads/types.js';
import { type Ride, RideBook } from './ride-book.js';

/** A ride ends when this many later ones have started. By then, no timed-out request can create it again. */
const RIDES = 100;
/** No ride lasts this long. */
const TTL_SECONDS = 86_400;

export const randomName = (random: Random): string =>
  [0, 1]
    .map(() =>
      random
        .below(2 ** 32)
        .toString(16)
        .padStart(8, '0'),
    )
    .join('');

/** Also succeeds if the lease is already gone. */
export const revoke = ({ lease }: Client, id: bigint): Promise<void> =>
  lease.revoke(id).catch((error: unknown) => {
    if (!errors.leaseNotFound.is(error)) throw error;
  });

export class Dispatcher {
  readonly book = new RideBook();
  readonly prefix: string;
  /** The writes still to be made. The first may have been sent with an unknown outcome, so each can be repeated. */
  readonly #pending: ((client: Client) => Promise<void>)[] = [];
  #turns = 0;

  constructor(prefix: string) {
    this.prefix = prefix;
  }

  /** The model predicts reads only while this is 0. */
  get pendingWrites(): number {
    return this.#pending.length;
  }

  /** Plans to start a ride, update another and end the oldest. No write may be pending. */
  plan(random: Random): void {
    const { rides } = this.book;
    const [key, value] = [this.prefix + randomName(random), randomName(random)];
    let lease = 0n;
    this.#pending.push(
      async (client) => {
        lease = (await client.lease.grant(TTL_SECONDS)).id;
      },
      (client) => this.#put(client, { key, lease, version: 0 }, 'requested'),
    );
    const [oldest] = rides;
    if (oldest === undefined) return;
    const updated = rides[random.below(rides.length)] as Ride;
    this.#pending.push((client) => this.#put(client, updated, value));
    if (rides.length < RIDES) return;
    if (this.#turns++ % 2 === 0) this.#pending.push(async ({ kv }) => void (await kv.delete(oldest.key)));
    this.#pending.push((client) => revoke(client, oldest.lease).then(() => this.book.delete(oldest.key)));
  }

  /** Makes the pending writes, and resolves to their number. After a rejection, the next call continues. */
  async write(client: Client): Promise<number> {
    const writes = this.#pending.length;
    for (; this.#pending.length > 0; this.#pending.shift()) await this.#pending[0]?.(client);
    return writes;
  }

  async #put({ kv }: Client, ride: Pick<Ride, 'key' | 'lease' | 'version'>, value: string): Promise<void> {
    const { key, lease, version } = ride;
    const { succeeded, header, responses } = await kv
      .txn()
      .if(when.version(key, '=', version))
      .do(op.put(key, value, { lease }))
      .else(op.get(key))
      .commit();
    const found = responses[0]?.responseRange?.kvs[0];
    if (!succeeded && found?.version !== version + 1)
      throw new Error(`${key} has version ${found?.version ?? 0} after ${version} acknowledged writes`);
    this.book.put(key, value, lease, (succeeded ? header?.revision : found?.modRevision) ?? 0);
  }

  /** Lists all rides. `wrong` describes how the response differs from the model. */
  async list({ kv }: Client): Promise<{ revision: number; wrong: string | null }> {
    const { kvs, header } = await kv.prefix(this.prefix);
    return { revision: header?.revision ?? 0, wrong: this.book.wrongRead(this.prefix, kvs) ?? null };
  }

  /** There must be a ride. */
  anyKey(random: Random): string {
    const { rides } = this.book;
    return (rides[random.below(rides.length)] as Ride).key;
  }

  async get({ kv }: Client, random: Random): Promise<{ wrong: string | null }> {
    const key = this.anyKey(random);
    const found = await kv.get(key);
    return { wrong: this.book.wrongRead(key, found === undefined ? [] : [found]) ?? null };
  }
}
