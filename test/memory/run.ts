// Floods a member that has 1 GiB of memory with one kind of request, and checks that another user is still served.

import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import { AuthService } from '../../proto/gen/auth.js';
import { KVService, LeaseService, PutRequest } from '../../proto/gen/rpc.js';
import { Code, errors } from '../../src/errors.js';
import { limits } from '../../src/limits.js';
import { Cluster } from '../support/harness/cluster.js';
import type { Member } from '../support/harness/member.js';
import { Caller } from '../support/harness/rpc.js';
import { until } from '../support/harness/wait.js';
import { Flood } from './flood.js';
import { DATA_KEYS, LEASE, type Row, VALUE_BYTES } from './rows.js';

const CALLS = 1_000;
const FLOOD_MS = 10_000;
const MEMORY_BYTES = 2 ** 30;
/**
 * A test may not be allowed to create a cgroup. This heap limit gives the same default memory budget as a 1 GiB cgroup;
 * the peak resident size is checked afterwards.
 */
const NODE_OPTIONS = ['--max-old-space-size=464'];
/**
 * The longest acceptable wait for a rejection: the server detects a stalled memory queue within two `memoryStallMs`
 * periods.
 */
const REFUSAL_MS_MAX = 2 * limits.memoryStallMs + 1_000;

/**
 * The calls of a flood take turns, in the member and on the connection, so the first outcome comes after work for all of
 * them. A client cannot see that work, and its duration depends on the machine. This limit only ends a stall.
 */
const FIRST_OUTCOME_MS_MAX = 60_000;

const b = (text: string): Buffer => Buffer.from(text);

/** The largest resident size that the process has had. */
const peakBytes = ({ pid }: Member): number =>
  1_024 * Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]);

async function metric({ endpoint }: Member, name: string): Promise<number> {
  const text = await (await fetch(`http://${endpoint}/metrics`)).text();
  return Number(new RegExp(`^${name} (\\S+)$`, 'm').exec(text)?.[1]);
}

/** Creates the users root, a and b, and returns their tokens. */
async function enableAuth(caller: Caller): Promise<Record<string, string>> {
  const names = ['root', 'a', 'b'];
  for (const name of names) {
    await caller.unary(AuthService.userAdd, { name, password: 'pw' });
    await caller.unary(AuthService.roleAdd, { name });
    await caller.unary(AuthService.userGrantRole, { user: name, role: name });
    const perm = { permType: 2 as const, key: b(`${name}/`), rangeEnd: b(`${name}0`) };
    await caller.unary(AuthService.roleGrantPermission, { name, perm });
  }
  await caller.unary(AuthService.authEnable, {});
  const tokens: Record<string, string> = {};
  for (const name of names)
    tokens[name] = (await caller.unary(AuthService.authenticate, { name, password: 'pw' })).token;
  return tokens;
}

/** A small and a large put, and a range over both. Rejects if one fails. */
async function work(caller: Caller): Promise<void> {
  await caller.unary(KVService.put, { key: b('b/small'), value: b('v') });
  await caller.unary(KVService.put, { key: b('b/large'), value: Buffer.alloc(200_000) });
  expect((await caller.unary(KVService.range, { key: b('b/'), rangeEnd: b('b0') })).count).toBe(2);
}

/**
 * Runs one flood and returns a summary. Once a call has finished, the open ones are cancelled FLOOD_MS after the start,
 * or after no progress for REFUSAL_MS_MAX.
 */
export async function runRow(row: Row): Promise<string> {
  const flags = ['--quota-backend-bytes=-1'];
  await using cluster = await Cluster.start({ kind: 'hexkeep', size: 1, flags, nodeOptions: NODE_OPTIONS });
  const member = cluster.members[0] as Member;
  const tokens = await enableAuth(cluster.caller(member));
  cluster.metadata['token'] = tokens['a'] as string;
  await cluster.caller(member).unary(LeaseService.leaseGrant, { ID: LEASE, TTL: 600 });
  for (let i = 0; row.needsData && i < DATA_KEYS; i++) {
    await cluster.caller(member).unary(KVService.put, { key: b(`a/data/${i}`), value: Buffer.alloc(VALUE_BYTES, i) });
  }

  const other = new Caller(member.endpoint, undefined, { token: tokens['b'] as string });
  const token = tokens[row.caller];
  const flood = new Flood(member.endpoint, { ...row, request: row.request(token ?? ''), token, count: CALLS });
  const { outcomes } = flood;
  const startMs = performance.now();
  const isOver = (): boolean => {
    const [tookMs, isSilent] = [performance.now() - startMs, flood.silenceMs() >= REFUSAL_MS_MAX];
    if (outcomes.length === 0) return row.reads ? tookMs > FIRST_OUTCOME_MS_MAX : isSilent;
    return outcomes.length === CALLS || tookMs > FLOOD_MS || isSilent;
  };
  let slowestMs = 0;
  try {
    do {
      const beganMs = performance.now();
      await work(other);
      slowestMs = Math.max(slowestMs, performance.now() - beganMs);
      await sleep(50);
    } while (!isOver());
    flood.close();
    await work(other);
  } catch (error) {
    throw new Error(`the other user's request failed: ${error}\n${cluster.logs()}`);
  } finally {
    flood.close();
    other.close();
  }

  // A flood without any outcome has stalled, unless its caller reads no responses.
  if (row.reads) expect(outcomes.length).toBeGreaterThan(0);
  const broken: readonly number[] = [-1, Code.internal, Code.unauthenticated];
  expect(outcomes.filter(({ code }) => broken.includes(code)).slice(0, 3)).toEqual([]);
  const closedStream = errors.streamOutOfMemory().message;
  const refusals = outcomes.filter(({ code, message }) => code === Code.resourceExhausted || message === closedStream);
  const isClear = (message: string): boolean =>
    /: try again in \d+ ms$/.test(message) || [errors.tooManyRequests().message, closedStream].includes(message);
  const bad = refusals.filter(({ message, afterSilenceMs }) => !isClear(message) || afterSilenceMs > REFUSAL_MS_MAX);
  expect(bad.slice(0, 3)).toEqual([]);
  const used = (): Promise<number> => metric(member, 'hexkeep_memory_budget_used_bytes');
  await until('all memory to be returned', async () => ((await used()) === 0 ? true : undefined), 20_000);
  const peak = peakBytes(member);
  expect(peak).toBeLessThan(MEMORY_BYTES);
  const served = outcomes.filter(({ code }) => code === Code.ok).length;
  const failed = outcomes.length - served - refusals.length;
  const failure = outcomes.find((outcome) => outcome.code !== Code.ok && !refusals.includes(outcome));
  const reason = failure === undefined ? '' : ` (${failure.message.slice(0, 60)})`;
  return `${served} served, ${failed} failed${reason}, ${refusals.length} refused, peak ${peak >> 20} MiB, other user ${Math.round(slowestMs)} ms`;
}

/** Sends 1,000 large puts to the leader of three members, which must serve them all and stay the leader. */
export async function runBurst(): Promise<void> {
  await using cluster = await Cluster.start({ kind: 'hexkeep' });
  const leader = await cluster.leader();
  const { raftTerm, leader: leaderId } = await cluster.status(leader);
  const request = PutRequest.encode({ key: Buffer.from('a/k'), value: Buffer.alloc(VALUE_BYTES) });
  const options = { path: KVService.put.path, request, token: undefined, count: CALLS, isStream: false, reads: true };
  const flood = new Flood(leader.endpoint, options);
  const follower = cluster.members.find((member) => member !== leader) ?? leader;
  try {
    while (flood.outcomes.length < CALLS) {
      await work(cluster.caller(follower));
      await sleep(50);
    }
  } finally {
    flood.close();
  }
  expect(flood.outcomes.filter(({ code }) => code !== Code.ok).slice(0, 3)).toEqual([]);
  for (const member of cluster.members)
    expect(await cluster.status(member, 5_000), cluster.logs()).toMatchObject({ raftTerm, leader: leaderId });
}
