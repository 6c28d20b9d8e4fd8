// A mix of the requests that Kubernetes sends. The callers' requests are counted and timed. Watches, lists and
// compactions run beside them. The last two have a fixed pace, so that the faster product does not get more of them.

import { KVService } from '../../proto/gen/rpc.js';
import type { Cluster } from '../../test/support/harness/cluster.js';
import { sleep } from '../../test/support/harness/wait.js';
import type { Connection } from '../load/connection.js';
import { Keys } from '../load/data.js';
import { GuardedKeys } from '../load/guarded-keys.js';
import { keepAlive } from '../load/keep-alive.js';
import { runLoops, runSteps } from '../load/loops.js';
import { CountingWatch, pagedList } from '../load/reads.js';
import { withinSeconds } from '../measure/time-limit.js';
import { fillCluster, withConnections } from './connections.js';
import type { Row, RowContext, Sample } from './row.js';

const PODS = new Keys('/registry/pods/default/pod-');
const POD_BYTES = 2_000;
/** Kubernetes renews a node's Lease object with a guarded update. */
const NODE_LEASES = new Keys('/registry/leases/kube-node-lease/node-');
const NODE_LEASE_BYTES = 400;
const NODES = 1_000;
const CALLERS = 64;
const PERIOD_MS = 2_000;
const PERIOD_REQUESTS = 3_000;
const WATCH_LAG_SECONDS_MAX = 30;

const podCount = ({ keys }: RowContext): number => Math.floor(keys / 10);

interface State {
  readonly pods: GuardedKeys;
  readonly leases: GuardedKeys;
  /** The revision at the start of the last period, and the last revision that was compacted. */
  periodRevision: number;
  compactedRevision: number;
}

const states = new WeakMap<Cluster, State>();

async function fill(context: RowContext): Promise<void> {
  await fillCluster(context, PODS, podCount(context), POD_BYTES);
  await fillCluster(context, NODE_LEASES, NODES, NODE_LEASE_BYTES);
}

const prepare = (context: RowContext): Promise<void> =>
  withConnections(context, 1, async ([leader]) => {
    const pods = await GuardedKeys.load(leader, PODS, podCount(context), POD_BYTES);
    const leases = await GuardedKeys.load(leader, NODE_LEASES, NODES, NODE_LEASE_BYTES);
    states.set(context.cluster, { pods, leases, periodRevision: 0, compactedRevision: 0 });
  });

/** Compacts up to the start of the previous period, and lists all pods from `member`. */
async function listAndCompact(context: RowContext, member: Connection, state: State): Promise<void> {
  if (state.periodRevision > state.compactedRevision) {
    state.compactedRevision = state.periodRevision;
    await member.unary(KVService.compact, { revision: state.compactedRevision });
  }
  let revision: number | undefined;
  await pagedList(member, PODS.range, podCount(context), ({ header }) => (revision ??= header?.revision));
  state.periodRevision = revision ?? 0;
}

/** Runs the callers' steps, and beside them the list and the compaction of each period. */
type Driver<T> = (
  steps: readonly (() => Promise<unknown>)[],
  beginPeriod: (period: number) => Promise<void>,
) => Promise<T>;

const forSeconds =
  (seconds: number): Driver<Sample> =>
  async (steps, beginPeriod) => {
    const start = performance.now();
    const periods = async (): Promise<void> => {
      for (let period = 0; Math.max(performance.now() - start, period * PERIOD_MS) < seconds * 1_000; period++) {
        await sleep(Math.max(0, start + period * PERIOD_MS - performance.now()));
        await beginPeriod(period);
      }
    };
    return (await Promise.all([runLoops(steps, seconds), periods()]))[0];
  };

/** `members` has a connection to each member for its watches and lists, as if each served one API server. */
async function mix<T>(
  context: RowContext,
  callers: readonly Connection[],
  members: readonly Connection[],
  drive: Driver<T>,
): Promise<T> {
  const state = states.get(context.cluster) as State;
  const watch = ({ range }: Keys): CountingWatch[] =>
    members.map((member) => new CountingWatch(member, { ...range, prevKv: true }));
  // A watch starts at its member's revision, so each member must first apply the writes of the previous run.
  await Promise.all(members.map((member) => member.unary(KVService.range, { key: PODS.at(0) })));
  const pods = { keys: state.pods, watches: watch(PODS), updates: 0 };
  const leases = { keys: state.leases, watches: watch(NODE_LEASES), updates: 0 };
  await Promise.all([...pods.watches, ...leases.watches].map((one) => one.created()));
  const steps = await Promise.all(
    callers.map(async (connection, caller) => {
      const renew = await keepAlive(connection);
      let turn = caller;
      // Of ten requests, seven update a pod, two renew a Lease object, and one renews an etcd lease.
      return (): Promise<unknown> => {
        const kind = turn++ % 10;
        if (kind === 9) return renew();
        const resource = kind < 7 ? pods : leases;
        resource.updates++;
        return resource.keys.update(connection, resource.keys.choose(caller, CALLERS));
      };
    }),
  );
  const sample = await drive(steps, (period) =>
    listAndCompact(context, members[period % members.length] as Connection, state),
  );
  const received = [pods, leases].flatMap(({ watches, updates }) => watches.map((one) => one.received(updates)));
  await withinSeconds(WATCH_LAG_SECONDS_MAX, Promise.all(received));
  return sample;
}

const runMix = <T>(context: RowContext, drive: Driver<T>): Promise<T> =>
  withConnections(context, CALLERS, (callers) =>
    withConnections(context, context.endpoints.length, (members) => mix(context, callers, members, drive)),
  );

/** Sends a fixed number of requests, which also set the periods. The row must have filled and prepared the cluster. */
export const kubernetesRequests = (context: RowContext, count: number): Promise<void> =>
  runMix(context, async (steps, beginPeriod) => {
    for (let period = 0, left = count; left > 0; period++, left -= PERIOD_REQUESTS)
      await Promise.all([runSteps(steps, Math.min(left, PERIOD_REQUESTS)), beginPeriod(period)]);
  });

export const kubernetesRow: Row = {
  name: 'kubernetes',
  title: `Kubernetes-shaped mix, ${CALLERS} callers`,
  fill,
  prepare,
  run: (context) => runMix(context, forSeconds(context.seconds)),
};
