// Loads on a new cluster of three members, whose code V8 has yet to compile.

import { KVService } from '../../proto/gen/rpc.js';
import { sleep } from '../../test/support/harness/wait.js';
import { Connection } from '../load/connection.js';
import { Keys, randomBelow, VALUE_BYTES } from '../load/data.js';
import { fill, inParallel } from '../load/fill.js';
import { runSteps } from '../load/loops.js';
import { leaderFirst } from '../measure/measure.js';
import { despiteTimeouts } from '../operations/despite-timeouts.js';
import { type OperationContext, type Scenario, scaled } from '../operations/operation.js';
import { withConnections } from '../rows/connections.js';
import { kubernetesRequests, kubernetesRow } from '../rows/kubernetes.js';
import type { RowContext } from '../rows/row.js';
import { onLeader, PODS, put, resized } from './pod-steps.js';

const SMALL = new Keys('/registry/small/');
const LISTED = new Keys('/registry/services/');
const CALLERS = 64;
const FILLED_KEYS = 70_000;
const LISTED_KEYS = 5_000;
/** With 64 callers, this gives about 1,000 puts a second. */
const PAUSE_MS = 60;
const PROMPT_MS = 1_000;

async function rowContext({ cluster, ca, keys }: OperationContext): Promise<RowContext> {
  return { cluster, ca, keys, endpoints: await leaderFirst(cluster), seconds: 0, run: 0 };
}

type Request = (connection: Connection) => Promise<unknown>;

const smallPut: Request = (connection) => put(connection, SMALL.at(randomBelow(10_000)));

const sendOver = (connections: readonly Connection[], count: number, request: Request): Promise<void> =>
  runSteps(
    connections.map((connection) => () => request(connection)),
    count,
  );

const send = async (context: OperationContext, callers: number, count: number, request: Request): Promise<void> =>
  withConnections(await rowContext(context), callers, (all) => sendOver(all, scaled(context, count), request));

const mix = async (context: OperationContext): Promise<void> =>
  kubernetesRequests(await rowContext(context), scaled(context, 9_000));

async function listAtOnce(context: OperationContext): Promise<void> {
  const follower = (await leaderFirst(context.cluster)).at(-1) as string;
  const clients = scaled(context, 200);
  await inParallel(clients, clients, async () => {
    const connection = new Connection(follower);
    const { kvs } = await connection.unary(KVService.range, LISTED.range).finally(() => connection.close());
    if (kvs.length !== LISTED_KEYS) throw new Error(`a list returned ${kvs.length} keys, not ${LISTED_KEYS}`);
  });
}

/** Ends when every member has responded to a put within a second. */
async function restartFollower({ cluster, connect }: OperationContext): Promise<void> {
  const [[toLeader], leader] = [await connect(), await cluster.leader()];
  let isRestarting = true;
  const load = inParallel(CALLERS, CALLERS, async (caller) => {
    await sleep(caller);
    while (isRestarting) await Promise.all([despiteTimeouts(() => smallPut(toLeader)), sleep(PAUSE_MS)]);
  });
  const restart = async (): Promise<void> => {
    await cluster.members.find((member) => member !== leader)?.kill();
    await cluster.startAll();
    const members = await connect();
    for (let tookMs = PROMPT_MS; tookMs >= PROMPT_MS;) {
      const startMs = performance.now();
      await Promise.all(members.map((member) => despiteTimeouts(() => smallPut(member))));
      tookMs = performance.now() - startMs;
    }
  };
  await Promise.all([
    load,
    restart().finally(() => {
      isRestarting = false;
    }),
  ]);
}

const firstPuts = (context: OperationContext): Promise<void> => send(context, CALLERS, 15_000, smallPut);

export const plaintext: Scenario = [
  { name: 'first-puts', title: 'first 15,000 puts', isNeeded: true, run: firstPuts },
  {
    name: 'cold-mix',
    title: 'Kubernetes-shaped mix, first 9,000 requests',
    isNeeded: true,
    prepare: async (context) => {
      await kubernetesRow.fill?.(await rowContext(context));
      await kubernetesRow.prepare?.(await rowContext(context));
    },
    run: mix,
  },
  { name: 'warm-mix', title: 'Kubernetes-shaped mix, next 9,000 requests', run: mix },
];

/**
 * It does not follow the mix. A minute after that one's compactions, the members compare their state hashes, which would
 * count towards whichever row runs then.
 */
export const bulk: Scenario = [
  { ...resized('fill', FILLED_KEYS), title: 'bulk fill, 70,000 values of 2 kB', prepare: firstPuts },
  { ...resized('list', FILLED_KEYS), title: 'list of those in pages of 500' },
  {
    name: 'large-puts',
    title: '10,000 puts of 2 kB',
    run: (context) =>
      send(context, CALLERS, 10_000, (connection) =>
        put(connection, PODS.at(randomBelow(scaled(context, FILLED_KEYS))), context.valueBytes),
      ),
  },
  {
    name: 'many-lists',
    title: '200 lists of 5,000 keys at once',
    prepare: onLeader((leader) => fill(leader, LISTED, LISTED_KEYS, VALUE_BYTES)),
    run: listAtOnce,
  },
  { name: 'restart-follower', title: 'restart of a killed follower under 1,000 puts/s', run: restartFollower },
];

const manyConnections = (context: OperationContext): Promise<readonly Connection[]> =>
  context.connect(scaled(context, 1_000));

export const withTls: Scenario = [
  {
    name: 'tls-first-puts',
    title: 'TLS: first 15,000 puts, on 1,000 connections',
    isNeeded: true,
    // A response shows that the handshake is complete.
    prepare: async (context) =>
      Promise.all((await manyConnections(context)).map((one) => one.unary(KVService.range, { key: SMALL.at(0) }))),
    run: async (context) => sendOver(await manyConnections(context), scaled(context, 15_000), smallPut),
  },
  {
    name: 'tls-one-caller',
    title: 'TLS: 2,000 puts from one caller',
    prepare: (context) => send(context, 1, 2_000, smallPut),
    run: (context) => send(context, 1, 2_000, smallPut),
  },
];
