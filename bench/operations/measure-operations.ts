// Measures one-shot operations on real clusters.

import { join } from 'node:path';
import { KVService } from '../../proto/gen/rpc.js';
import { Cluster } from '../../test/support/harness/cluster.js';
import { clusterOptions, type Server } from '../clusters/servers.js';
import { Connection } from '../load/connection.js';
import { BLOCK_PROBE, type Cost, costOf } from '../measure/cost.js';
import { leaderFirst } from '../measure/measure.js';
import { withinSeconds } from '../measure/time-limit.js';
import { note } from '../note.js';
import { despiteTimeouts } from './despite-timeouts.js';
import { meanCost } from './mean-cost.js';
import type { Operation, OperationContext, Scenario, Size } from './operation.js';
import { type Failure, isFailure, type Runner, runScenario } from './run-scenario.js';

export interface Setup extends Size {
  readonly members: number;
  /** Seconds after which an operation, or its preparation, counts as failed. */
  readonly timeout: number;
  /** Limit of each Hexkeep member's JavaScript heap. */
  readonly heapMiB?: number;
  /** The CA certificate, if the servers' flags enable TLS. */
  readonly ca?: string;
  readonly environment?: Readonly<Record<string, string>>;
  /** Whether Hexkeep's members record their event-loop blocks, which takes CPU time. Default true. */
  readonly probesBlocks?: boolean;
}

export interface OperationResult {
  readonly name: string;
  readonly title: string;
  /** Outcomes by column: the name of a server, or a number of keys. */
  readonly outcomes: Record<string, Cost | Failure>;
}

async function measureOn(
  cluster: Cluster,
  operation: Operation,
  { keys, valueBytes, timeout, members, ca, probesBlocks = true }: Setup,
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
      blocksFile: probesBlocks && cluster.kind === 'hexkeep' ? join(cluster.folder, 'blocks') : undefined,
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
  const { members: size, heapMiB, ca, environment = {}, probesBlocks = true } = setup;
  const nodeOptions = [
    ...(probesBlocks ? [BLOCK_PROBE] : []),
    ...(heapMiB === undefined ? [] : [`--max-old-space-size=${heapMiB}`]),
  ];
  const tls = ca === undefined ? {} : { scheme: 'https' as const, ca };
  const cluster = await Cluster.start({ ...clusterOptions(server), ...tls, size, nodeOptions, environment });
  return { measure: (operation) => measureOn(cluster, operation, setup), close: () => cluster.close() };
}

export interface Column {
  readonly name: string;
  readonly server: Server;
  readonly setup: Setup;
}

/**
 * Runs each scenario `runs` times, on a new cluster each time, and combines the runs. The columns take turns, so that a
 * change in the machine's speed affects them alike.
 */
export async function measureOperations(
  scenarios: readonly Scenario[],
  wanted: readonly string[],
  columns: readonly Column[],
  runs = 1,
  combine = meanCost,
): Promise<OperationResult[]> {
  const results = new Map<string, OperationResult>();
  const measured = new Map<string, (Cost | Failure)[]>();
  const report = (column: Column, { name, title }: Operation, outcome: Cost | Failure): void => {
    const cell = `${name} ${column.name}`;
    const all = [...(measured.get(cell) ?? []), outcome];
    measured.set(cell, all);
    results.set(name, { name, title, outcomes: { ...results.get(name)?.outcomes, [column.name]: combine(all) } });
    const text = isFailure(outcome)
      ? `FAILED: ${outcome.error}`
      : `${outcome.cpuSeconds.toFixed(2)} s CPU, ${outcome.wallSeconds.toFixed(2)} s`;
    note(`${cell}: ${text}`);
  };
  for (const scenario of scenarios)
    for (let run = 0; run < runs; run++)
      for (const column of columns) {
        const start = (): Promise<Runner> => startRunner(column.server, column.setup);
        await runScenario(scenario, wanted, start, (operation, outcome) => report(column, operation, outcome));
      }
  return [...results.values()];
}

export const hasFailure = (results: readonly { readonly outcomes: Record<string, object> }[]): boolean =>
  results.some(({ outcomes }) => Object.values(outcomes).some(isFailure));
