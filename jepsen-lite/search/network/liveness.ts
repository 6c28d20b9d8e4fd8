// The checks that run while a fault lasts. While a quorum can talk, leases are renewed and requests are served, and
// neither load nor a reconnection causes an election.

import type { LeaseGrantResponse, LeaseKeepAliveResponse, RangeResponse } from '../../../proto/gen/rpc.js';
import { errors } from '../../../src/errors.js';
import type { Stage } from './stage.js';

/** What must hold during a fault. Times count from its start, and exclude the latency of the healthy network. */
export interface Expectations {
  /** The members that must serve requests and renew leases. */
  readonly serving: readonly string[];
  /** The time that the cluster has to react. Earlier requests may fail, but leases must survive it. */
  readonly reactionMs: number;
  /** From this time on, the other members must serve too. */
  readonly allServeAfterMs: number;
  readonly requestMsMax: number;
  /** A lease with this TTL must get an acknowledgement within every TTL. */
  readonly ttlSeconds: number;
  /** How long an abandoned lease may outlive its TTL. */
  readonly expiryDelayMsMax: number;
  /** Whether the serving members must know a leader at all times. */
  readonly keepsLeader: boolean;
  /** For each group, the terms that may begin without a leadership transfer, and those that may begin with one. */
  readonly electionsMax: number;
  readonly transfersMax: number;
}

export const ABANDONED_TTL_SECONDS = 3;
/** The most messages that a request waits for in sequence. A transaction across partitions needs the most. */
export const HOPS_MAX = 30;
/** After a transfer has restarted a TTL, deleting the keys may take this long even if requests are faster. */
const DELETION_MS_MIN = 3_000;
const CRASH_NOTICED_MS = 5;
const KEYS = 16;
const ABANDONED_KEYS = 3;
const PAUSE_MS_MAX = 800;
/** Leader balancing may move a group away and back at any time. */
const BALANCING_TRANSFERS = 2;

const under = (folder: string) => ({ key: Buffer.from(`${folder}/`), rangeEnd: Buffer.from(`${folder}0`) });

export class LivenessChecks {
  readonly #stage: Stage;
  readonly #expected: Expectations;
  readonly #networkMs: number;
  readonly #held = new Map<string, bigint>();
  #beganMs = 0;
  #lastTransferMs = 0;

  constructor(stage: Stage, expected: Expectations) {
    this.#stage = stage;
    this.#expected = expected;
    this.#networkMs = HOPS_MAX * stage.latencyMs;
  }

  /** Grants the leases. Call it right before the fault starts. */
  async prepare(): Promise<void> {
    const stage = this.#stage;
    const { serving, ttlSeconds } = this.#expected;
    const first = serving[0] as string;
    const grant = async (TTL: number): Promise<bigint> =>
      (await stage.call<LeaseGrantResponse>(first, 'leaseGrant', { TTL })).ID;
    const lease = await grant(ABANDONED_TTL_SECONDS);
    const keys = Array.from({ length: ABANDONED_KEYS }, (_, i) => Buffer.from(`abandoned/${i}`));
    await Promise.all(keys.map((key) => stage.call(first, 'put', { key, lease })));
    await Promise.all(serving.map(async (name) => this.#held.set(name, await grant(ttlSeconds))));
  }

  /** Resolves when the fault is over and the last requests have ended. */
  async run(): Promise<void> {
    this.#beganMs = this.#stage.nowMs;
    this.#countTerms();
    await Promise.all([
      ...this.#stage.cluster.names.map((name) => this.#sendRequests(name)),
      ...Array.from(this.#held, ([name, id]) => this.#renew(name, id)),
      this.#expectExpiry(),
    ]);
  }

  #drawRequest(name: string): readonly ['put' | 'range' | 'txn', object] {
    const { dice } = this.#stage;
    const at = dice.below(KEYS);
    const [one, next] = [at, at + 1].map((i) => ({ key: Buffer.from(`probe/${name}/${i}`) })) as [object, object];
    if (dice.chance(0.1)) return ['txn', { success: [{ requestPut: one }, { requestPut: next }] }];
    if (dice.chance(0.1)) return ['range', under('probe')];
    return [dice.pick(['put', 'range']), one];
  }

  async #sendRequests(name: string): Promise<void> {
    const stage = this.#stage;
    const { serving, reactionMs, allServeAfterMs, requestMsMax, keepsLeader } = this.#expected;
    const fromMs = this.#beganMs + (serving.includes(name) ? reactionMs : allServeAfterMs);
    const machine = stage.cluster.machine(name);
    for (; !stage.isOver; await stage.sleep(stage.dice.below(PAUSE_MS_MAX))) {
      if (!stage.isConnected(name)) continue;
      const [sentMs, life] = [stage.nowMs, machine.life];
      const [method, request] = this.#drawRequest(name);
      const error = await stage.call(name, method, request, keepsLeader ? { hasleader: 'true' } : {}).then(
        () => undefined,
        ({ message }: Error) => message,
      );
      if (sentMs < fromMs || machine.life !== life) continue;
      // Without a replica of its own, a member cannot know the outcome of a write that it sent to a crashed leader.
      const metCrash = method !== 'range' && stage.crashedMs >= sentMs - CRASH_NOTICED_MS - this.#networkMs;
      if (metCrash && error === errors.timeoutConnectionLost().message) continue;
      const tookMs = Math.round(stage.nowMs - sentMs);
      if (error !== undefined) stage.report('failed request', `a ${method} at ${name}, after ${tookMs} ms: ${error}`);
      else if (tookMs > requestMsMax + this.#networkMs)
        stage.report('slow request', `a ${method} at ${name} took ${tookMs} ms`);
    }
  }

  /** Like etcd's client, it sends three keep-alives per TTL, and uses another member only while its own is down. */
  async #renew(name: string, ID: bigint): Promise<void> {
    const stage = this.#stage;
    const { ttlSeconds, serving } = this.#expected;
    const ttlMs = 1_000 * ttlSeconds;
    let renewedMs = stage.nowMs;
    const check = (): void => {
      if (stage.nowMs - renewedMs > ttlMs)
        stage.report('lost session', `${name} renewed no lease for its TTL of ${ttlSeconds} s`);
    };
    for (; !stage.isOver; await stage.sleep(ttlMs / 3)) {
      check();
      const member = [name, ...serving].find((each) => stage.isConnected(each)) ?? name;
      stage.call<LeaseKeepAliveResponse>(member, 'leaseKeepAlive', { ID }).then(
        ({ TTL }) => {
          check();
          if (TTL > 0) renewedMs = stage.nowMs;
        },
        () => {},
      );
    }
  }

  async #expectExpiry(): Promise<void> {
    const stage = this.#stage;
    const { serving, expiryDelayMsMax, requestMsMax, transfersMax } = this.#expected;
    const ttlMs = 1_000 * ABANDONED_TTL_SECONDS;
    const limitMs = ttlMs + expiryDelayMsMax + this.#networkMs;
    await stage.sleep(limitMs);
    if (stage.isOver) throw new Error('the fault is too short to check the expiry of a lease');
    // Each of a limited number of transfers may restart the TTL. Deleting the keys may then take as long as a request.
    const afterTransferMs = Math.min(limitMs, ttlMs + Math.max(DELETION_MS_MIN, requestMsMax + this.#networkMs));
    const restartedMs = (): number => Math.ceil(this.#lastTransferMs + afterTransferMs - stage.nowMs);
    while (transfersMax < Infinity && restartedMs() > 0) await stage.sleep(restartedMs());
    const reads = serving.map((name) => stage.call<RangeResponse>(name, 'range', under('abandoned')));
    const found = await Promise.any(reads).catch(() => undefined);
    if (found === undefined) stage.report('failed request', 'no member lists the keys of the abandoned lease');
    else if (found.count > 0)
      stage.report('late expiry', `an abandoned lease still has keys ${expiryDelayMsMax} ms after its TTL`);
  }

  #countTerms(): void {
    const stage = this.#stage;
    const { electionsMax, transfersMax } = this.#expected;
    const all = stage.cluster.names.flatMap((name) => stage.groupsAt(name));
    const ids = new Set(all.map(({ id }) => id));
    /** The groups and terms whose leader has asked another member to take over. */
    const transferred = new Set<string>();
    stage.cluster.onLog = (message, { group, term }) => {
      if (message === 'received a leadership transfer') transferred.add(`${group} ${term}`);
    };
    for (const id of ids) {
      const replicas = all.filter((replica) => replica.id === id);
      const left = { election: electionsMax, transfer: transfersMax + (ids.size > 1 ? BALANCING_TRANSFERS : 0) };
      let newest = Math.max(...replicas.map(({ leadership }) => leadership.term));
      const onTerm = ({ term }: { readonly term: number }): void => {
        if (term <= newest || stage.isOver) return;
        newest = term;
        const kind = transferred.has(`${id} ${term - 1}`) ? 'transfer' : 'election';
        if (kind === 'transfer') this.#lastTransferMs = stage.nowMs;
        if (--left[kind] < 0) stage.report(`needless ${kind}`, `group ${id} began term ${term}`);
      };
      for (const replica of replicas) replica.onLeadership(onTerm);
    }
  }
}
