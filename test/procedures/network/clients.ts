// The clients whose experience is compared. Each stays at one member and never retries a request. Requests follow a
// fixed schedule, so both products get the same number, however fast they respond or fail.

import { KVService, LeaseService } from '../../../proto/gen/rpc.js';
import type { Caller } from '../../support/harness/rpc.js';
import { sleep } from '../../support/harness/wait.js';
import type { Deployment } from '../deployment.js';

/** etcdctl's default timeout. */
const REQUEST_MS = 5_000;
const REQUEST_EVERY_MS = 250;
const TTLS_SECONDS = [2, 10];
/** The pause of etcd's Go client before it opens a keep-alive stream again. */
const REOPEN_MS = 500;

export class Clients {
  /** Whether a member without a leader should refuse requests instead of holding them. */
  requiresLeader = true;
  requests = 0;
  sessions = 0;
  /** The member and error of each failed request. */
  readonly failures: string[] = [];
  readonly lostSessions: string[] = [];
  /** Of the successful small puts. */
  readonly latenciesMs: number[] = [];

  /** Counts a request and its failure. */
  async count(what: string, request: Promise<unknown>): Promise<void> {
    this.requests++;
    await request.catch(({ message }: Error) => this.failures.push(`${what}: ${message.replace(/ after .*/s, '')}`));
  }

  /** Opens sessions at the running members, starts `fault`, and uses them for `seconds`. Also waits for `fault` to end. */
  async run(cluster: Deployment, seconds: number, fault: () => Promise<unknown>): Promise<void> {
    const clients = cluster.running.map((member) => ({
      name: member.name,
      caller: cluster.connect(member, this.requiresLeader ? { hasleader: 'true' } : {}),
    }));
    try {
      const grants = clients.flatMap(({ name, caller }) =>
        TTLS_SECONDS.map((TTL) => ({ name, caller, grant: caller.unary(LeaseService.leaseGrant, { TTL }) })),
      );
      const granted = Promise.all(grants.map(({ grant }) => grant));
      const outcomes = await Promise.allSettled([
        granted.then(fault),
        ...clients.map(({ name, caller }) => granted.then(() => this.#putAndGet(name, caller, seconds))),
        ...grants.map(async ({ name, caller, grant }) => {
          const { ID, TTL } = await grant;
          this.sessions++;
          const loss = await keepAlive(caller, ID, 1_000 * Number(TTL), seconds);
          if (loss !== undefined) this.lostSessions.push(`${TTL} s session at ${name}: ${loss}`);
        }),
      ]);
      for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason;
    } finally {
      for (const { caller } of clients) caller.close();
    }
  }

  async #putAndGet(name: string, caller: Caller, seconds: number): Promise<void> {
    const beganMs = performance.now();
    const requests: Promise<void>[] = [];
    for (let dueMs = 0; dueMs < 1_000 * seconds; dueMs += REQUEST_EVERY_MS) {
      await sleep(Math.max(0, beganMs + dueMs - performance.now()));
      const key = Buffer.from(`small-${name}-${dueMs}`);
      const sentMs = performance.now();
      const put = caller
        .unary(KVService.put, { key }, REQUEST_MS)
        .then(() => this.latenciesMs.push(performance.now() - sentMs));
      const get = caller.unary(KVService.range, { key }, REQUEST_MS);
      requests.push(this.count(`put at ${name}`, put), this.count(`get at ${name}`, get));
    }
    await Promise.all(requests);
  }
}

/**
 * Renews a lease three times in each TTL. As in etcd's Go client, the session is lost if the lease has expired, or if
 * no renewal is acknowledged for a whole TTL. Resolves to the reason for a loss.
 */
async function keepAlive(caller: Caller, ID: bigint, ttlMs: number, seconds: number): Promise<string | undefined> {
  let stream = caller.stream(LeaseService.leaseKeepAlive);
  stream.send({ ID });
  const timer = setInterval(() => stream.send({ ID }), ttlMs / 3);
  const beganMs = performance.now();
  const when = (): string => `after ${((performance.now() - beganMs) / 1_000).toFixed(1)} s`;
  try {
    for (let renewedMs = beganMs; performance.now() < beganMs + 1_000 * seconds;) {
      const leftMs = renewedMs + ttlMs - performance.now();
      if (leftMs <= 0) return `unacknowledged ${when()}`;
      const response = await stream.next(Math.min(leftMs, REQUEST_EVERY_MS));
      if (response !== undefined) {
        if (response.TTL <= 0) return `expired ${when()}`;
        renewedMs = performance.now();
      } else if (stream.end !== undefined) {
        await sleep(REOPEN_MS);
        stream = caller.stream(LeaseService.leaseKeepAlive);
        stream.send({ ID });
      }
    }
    return undefined;
  } finally {
    clearInterval(timer);
    stream.cancel();
  }
}
