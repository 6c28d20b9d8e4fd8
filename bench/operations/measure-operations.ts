// Measures one-shot operations on real clusters.

import { KVService } from '../../proto/gen/rpc.js';
import { Cluster } from '../../test/support/harness/cluster.js';
import { mediansOrFailure } from '../clusters/on-each.js';
import { clusterOptions, type Server } from '../clusters/servers.js';
import { Connection } from '../load/connection.js';
import { type Cost, costOf } from '../measure/cost.js';
import { leaderFirst } from '../measure/measure.js';
import { withinSeconds } from '../measure/time-limit.js';
import { note } from '../note.js';
import { despiteTimeouts } from './despite-timeouts.js';
import type { Operation, OperationContext, Scenario, Size } from './operation.js';
import { type Failure, isFailure, type Runner, runScenario } from './run-scenario.js';

export interface Setup extends Size {
  readonly members: number;
  /** Seconds after which an operation, or its preparation, counts as failed. */
  readonly timeout: number;
  /** The CA certificate, if the servers' flags enable TLS. */
  readonly ca?: string;
  readonly environment?: Readonly<Record<string, string>>;
}

export interface OperationResult {
  readonly name: string;
  readonly title: string;
  /** Outcomes by the name of the server. */
  readonly outcomes: Record<string, Cost | Failure>;
}

async function measureOn(
  cluster: Cluster,
  operation: Operation,
  { keys, valueBytes, timeout, members, ca }: Setup,
): Promise<Cost> {
  const connections = new Map<string, Connection[]>();
  const connect: OperationContext['connect'] = async (count = members) => {
    const name = `${count} to ${cluster.pids}`;
    if (!connections.has(name)) {
      const endpoints = await leaderFirst(cluster);
      connections.set(
        name,
        Array.from({ length: count }, (_, i) => new Connection(endpoints[i % members] as string, { ca })),
      );
    }
    return connections.get(name) as [Connection, ...Connection[]];
  };
  const context = { cluster, keys, valueBytes, ca, connect };
  const applied = async (): Promise<unknown> =>
    Promise.all(
      (await connect()).map((member) =>
        despiteTimeouts(() => member.unary(KVService.range, { key: Buffer.from('none') })),
      ),
    );
  try {
    if (operation.prepare !== undefined) await withinSeconds(timeout, operation.prepare(context));
    // Connect before the measurement, unless the operation starts the members.
    if (cluster.pids.length > 0) await withinSeconds(timeout, applied());
    const cost = await costOf(() => withinSeconds(timeout, operation.run(context)), {
      pids: () => cluster.pids,
      applied: () => withinSeconds(timeout, applied()),
    });
    if (cluster.pids.length < members) throw new Error('a member has exited');
    return cost;
  } catch (error) {
    note(cluster.logs(1_500));
    throw error;
  } finally {
    for (const connection of [...connections.values()].flat()) connection.close();
  }
}

async function startRunner(server: Server, setup: Setup): Promise<Runner> {
  const { members: size, ca, environment = {} } = setup;
  const tls = ca === undefined ? {} : { scheme: 'https' as const, ca };
  const cluster = await Cluster.start({ ...clusterOptions(server), ...tls, size, environment });
  return { measure: (operation) => measureOn(cluster, operation, setup), close: () => cluster.close() };
}

/**
 * Runs the scenario `runs` times, on a new cluster each time, and returns the medians. The servers take turns, so that a
 * change in the machine's speed affects them alike.
 */
export async function measureOperations(
  scenario: Scenario,
  wanted: readonly string[],
  servers: readonly Server[],
  setup: Setup,
  runs: number,
): Promise<OperationResult[]> {
  const results = new Map<string, OperationResult>();
  const measured = new Map<string, (Cost | Failure)[]>();
  const report = (server: Server, { name, title }: Operation, outcome: Cost | Failure): void => {
    const cell = `${name} ${server.name}`;
    const all = [...(measured.get(cell) ?? []), outcome];
    measured.set(cell, all);
    results.set(name, {
      name,
      title,
      outcomes: { ...results.get(name)?.outcomes, [server.name]: mediansOrFailure(all) },
    });
    const text = isFailure(outcome)
      ? `FAILED: ${outcome.error}`
      : `${outcome.cpuSeconds.toFixed(2)} s CPU, ${outcome.wallSeconds.toFixed(2)} s`;
    note(`${cell}: ${text}`);
  };
  for (let run = 0; run < runs; run++)
    for (const server of servers) {
      const start = (): Promise<Runner> => startRunner(server, setup);
      await runScenario(scenario, wanted, start, (operation, outcome) => report(server, operation, outcome));
    }
  return [...results.values()];
}
