// Writes with the third-party client etcd3, through every running member, and records each refusal for lack of space.

import { Etcd3, type IOptions } from 'etcd3';
import type { Member } from '../../support/harness/member.js';
import { REQUEST_MS, Workload } from '../workload.js';

type Policy = NonNullable<NonNullable<IOptions['faultHandling']>['global']>;

/** A retry could hide a refusal, or write a key twice. */
const ONE_ATTEMPT = { execute: (attempt: () => unknown) => attempt() } as unknown as Policy;

export class StockWorkload extends Workload {
  /** The members that have responded with NOSPACE. */
  readonly withoutSpace = new Set<string>();
  /** For new connections. A client connects again after each failure. */
  login: IOptions['auth'];
  readonly #clients = new Map<Member, Etcd3>();

  override async stop(): Promise<void> {
    await super.stop();
    for (const client of this.#clients.values()) client.close();
    this.#clients.clear();
  }

  protected override targets(running: readonly Member[]): readonly Member[] {
    return running;
  }

  protected override async send(member: Member, key: string): Promise<number> {
    const client = this.#clients.get(member) ?? this.#connect(member);
    try {
      return Number((await client.put(key).value(key).exec()).header.revision);
    } catch (error) {
      if (String(error).includes('space exceeded')) this.withoutSpace.add(member.name);
      if (this.#clients.get(member) === client) this.#clients.delete(member);
      client.close();
      throw error;
    }
  }

  #connect(member: Member): Etcd3 {
    const client = new Etcd3({
      hosts: member.endpoint,
      faultHandling: { global: ONE_ATTEMPT, host: () => ONE_ATTEMPT },
      defaultCallOptions: () => ({ deadline: Date.now() + REQUEST_MS }),
      grpcOptions: { 'grpc.use_local_subchannel_pool': 1 },
      ...(this.login && { auth: this.login }),
    });
    this.#clients.set(member, client);
    return client;
  }
}
