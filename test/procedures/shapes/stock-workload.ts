// Writes with the third-party client etcd3, through every running member, and records each refusal for lack of space.

import { Etcd3, type IOptions } from 'etcd3';
import type { Member } from '../../support/harness/member.js';
import { Workload } from '../workload.js';

type Policy = NonNullable<NonNullable<IOptions['faultHandling']>['global']>;

/** The default of etcdctl. */
const REQUEST_MS = 5_000;

/** A retry could hide a refusal, or write a key twice. */
const ONE_ATTEMPT = { execute: (attempt: () => unknown) => attempt() } as unknown as Policy;

export class StockWorkload extends Workload {
  /** The members that have responded with NOSPACE. */
  readonly withoutSpace = new Set<string>();
  #login: IOptions['auth'];
  readonly #clients = new Map<Member, Etcd3>();

  override async stop(): Promise<void> {
    await super.stop();
    this.#disconnect();
  }

  logIn(login: IOptions['auth']): void {
    this.#login = login;
    this.#disconnect();
  }

  #disconnect(): void {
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
      throw error;
    }
  }

  #connect(member: Member): Etcd3 {
    const client = new Etcd3({
      hosts: member.endpoint,
      faultHandling: { global: ONE_ATTEMPT, host: () => ONE_ATTEMPT },
      defaultCallOptions: () => ({ deadline: Date.now() + REQUEST_MS }),
      grpcOptions: { 'grpc.use_local_subchannel_pool': 1 },
      ...(this.#login && { auth: this.#login }),
    });
    this.#clients.set(member, client);
    return client;
  }
}
