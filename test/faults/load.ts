// Writers that keep going through failures and record their acknowledged writes.

import { KVService } from '../../proto/gen/rpc.js';
import type { Cluster } from '../support/harness/cluster.js';
import type { Member } from '../support/harness/member.js';
import { Caller } from '../support/harness/rpc.js';
import { sleep } from '../support/harness/wait.js';

/** Each writer's keys have a different first segment, so the keys spread over all partitions. */
export const PREFIX = 'load-';
/** The exclusive end of the load's key range. */
export const PREFIX_END = 'load.';

export interface Ack {
  readonly key: string;
  readonly value: string;
  readonly revision: number;
}

const VALUE_BYTES = 128;
const CALL_MS = 1_000;
/** Pause after an error. Without it a leaderless cluster would get thousands of requests a second. */
const PAUSE_MS = 20;

/** Every write uses a new key, so a later write cannot mask the loss of an acknowledged one. */
export class Load {
  readonly acks: Ack[] = [];
  /** Number of writes with an unknown outcome. */
  inDoubt = 0;
  readonly #callers: Map<Member, Caller>;
  readonly #loops: Promise<void>[];
  #stopped = false;

  /** `pauseMs` follows each acknowledged write. Without it, the writers take all the CPU that they can get. */
  constructor(cluster: Cluster, writers: number, pauseMs = 0) {
    this.#callers = new Map(cluster.members.map((m) => [m, new Caller(m.endpoint)]));
    this.#loops = Array.from({ length: writers }, (_, i) => this.#write(cluster, i, pauseMs));
  }

  async #write(cluster: Cluster, writer: number, pauseMs: number): Promise<void> {
    for (let n = 0; !this.#stopped; n++) {
      const running = cluster.members.filter((m) => m.pid !== undefined);
      const member = running[(writer + n) % Math.max(1, running.length)];
      const caller = member === undefined ? undefined : this.#callers.get(member);
      if (caller === undefined) {
        await sleep(PAUSE_MS);
        continue;
      }
      const key = `${PREFIX}${writer}/${n}`;
      const value = `${key}:`.padEnd(VALUE_BYTES, 'v');
      try {
        const request = { key: Buffer.from(key), value: Buffer.from(value) };
        const answer = await caller.unary(KVService.put, request, CALL_MS);
        this.acks.push({ key, value, revision: answer.header?.revision ?? 0 });
        if (pauseMs > 0) await sleep(pauseMs);
      } catch {
        this.inDoubt++;
        await sleep(PAUSE_MS);
      }
    }
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await Promise.all(this.#loops);
    for (const caller of this.#callers.values()) caller.close();
  }
}
