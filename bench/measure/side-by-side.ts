// Runs one scenario on several servers in turn, and prints the medians of its figures.

import type { Command } from 'commander';
import type { Member } from '../../test/support/harness/member.js';
import { until } from '../../test/support/harness/wait.js';
import { etcdCaption } from '../clusters/etcd-version.js';
import { type Server, servers } from '../clusters/servers.js';
import { note } from '../note.js';
import { counts, peer, serverIn, whole } from '../options.js';
import { median } from './latencies.js';
import { formatNumber } from './result-table.js';

export const START_MS = 120_000;
const HEALTH_POLL_MS = 100;

export interface SideBySideOptions {
  readonly runs: number;
  readonly partitions: readonly number[];
  readonly against?: string;
  readonly peer: 'etcd' | 'none';
}

/** The figures of a run, by the titles of their columns. */
export type Figures = Readonly<Record<string, number>>;

export const withSideBySide = (command: Command): Command =>
  command
    .option('--runs <n>', 'runs for each server; the medians are reported', whole, 1)
    .option('--partitions <counts>', 'partition counts to measure Hexkeep with (default: automatic)', counts, [])
    .option('--against <folder>', 'also measure the build in this folder, for comparison', serverIn)
    .option('--peer <name>', "'etcd' compares, 'none' measures only Hexkeep", peer, 'etcd');

async function isHealthy({ endpoint }: Member): Promise<boolean> {
  try {
    const response = await fetch(`http://${endpoint}/health`, { signal: AbortSignal.timeout(START_MS) });
    await response.arrayBuffer();
    return response.ok;
  } catch {
    return false;
  }
}

/** Waits as an operator's script does. */
export const untilHealthy = (member: Member, pollMs = HEALTH_POLL_MS): Promise<unknown> =>
  until(`${member.name} to be healthy`, () => isHealthy(member), START_MS, pollMs);

const line = (cells: readonly string[]): string => `| ${cells.join(' | ')} |`;

const row = ({ name }: Server, figures: readonly number[]): string =>
  line([name, ...figures.map((n) => (Number.isInteger(n) ? String(n) : formatNumber(n)))]);

/** The servers alternate, so that a change in the machine's speed affects them alike. */
export async function compareServers(
  options: SideBySideOptions,
  run: (server: Server) => Promise<Figures>,
): Promise<void> {
  const caption = options.peer === 'etcd' ? etcdCaption() : '';
  const partitions = options.partitions.map(String);
  const compared = servers({ ...options, against: options.against, partitions, peerOnly: false, encrypted: false });
  const results = new Map(compared.map((server): [Server, Figures[]] => [server, []]));
  let titles: string[] = [];
  for (let i = 1; i <= options.runs; i++) {
    for (const [server, runs] of results) {
      const figures = await run(server);
      titles = Object.keys(figures);
      runs.push(figures);
      note(`run ${i}: ${row(server, Object.values(figures))}`);
    }
  }
  const mediansOf = (runs: readonly Figures[]): number[] =>
    titles.map((title) => median(runs.map((figures) => figures[title] as number)));
  const rows = [...results].map(([server, runs]) => row(server, mediansOf(runs)));
  const table = [line(['server', ...titles]), line(['---', ...titles.map(() => '---:')]), ...rows];
  process.stdout.write(`${caption}${table.join('\n')}\n`);
}
