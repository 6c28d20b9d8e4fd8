// Runs one measurement on a new cluster of each server.

import { Cluster, type ClusterOptions } from '../../test/support/harness/cluster.js';
import { medians } from '../measure/medians.js';
import { withinSeconds } from '../measure/time-limit.js';
import { note } from '../note.js';
import { type Failure, failureOf, isFailure } from '../operations/run-scenario.js';
import { clusterOptions, type Server } from './servers.js';

interface Setup extends Pick<ClusterOptions, 'size' | 'flags'> {
  readonly runs: number;
  /** Time after which a run counts as failed. */
  readonly seconds: number;
}

/** The medians of several runs, or the first failure among them. */
export const mediansOrFailure = <T extends object>(outcomes: readonly (T | Failure)[]): T | Failure =>
  outcomes.find(isFailure) ?? medians(outcomes as readonly T[]);

/** The servers take turns. Each run has a new cluster, whose data is deleted afterwards. */
export async function onEach<T extends object>(
  servers: readonly Server[],
  { runs, seconds, ...setup }: Setup,
  work: (cluster: Cluster) => Promise<T>,
): Promise<Record<string, T | Failure>> {
  const found = new Map(servers.map((server) => [server, [] as (T | Failure)[]]));
  for (let run = 0; run < runs; run++)
    for (const [server, outcomes] of found) {
      let cluster: Cluster | undefined;
      try {
        cluster = await Cluster.start({ ...clusterOptions(server), ...setup });
        outcomes.push(await withinSeconds(seconds, work(cluster)));
      } catch (error) {
        note(cluster?.logs(1_500) ?? (error as Error).message);
        outcomes.push(failureOf(error));
      } finally {
        await cluster?.close();
      }
      note(`${server.name}: ${JSON.stringify(outcomes.at(-1))}`);
    }
  return Object.fromEntries([...found].map(([{ name }, outcomes]) => [name, mediansOrFailure(outcomes)]));
}
