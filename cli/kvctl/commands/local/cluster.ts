// `kvctl cluster`: a local cluster of kvd processes, for experiments and demos.

import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { ConfigError, errors } from '../../../../src/errors.js';
import { pause } from '../../../../src/timer.js';
import type { Context } from '../../context.js';
import { refuse } from '../../exit.js';
import { formatTable } from '../../output/format-table.js';
import type { Run } from '../../syntax/command-spec.js';
import { fromUtf8, toUtf8, write, writeError } from '../../text.js';
import { isHealthy, LocalCluster, retentionFlag, type UpOptions } from './cluster/local-cluster.js';
import { LocalRegions } from './cluster/local-regions.js';
import { type AllowedPages, checkAllowedPages } from './cluster/page-flags.js';
import { DEFAULT_CLUSTER_DIR } from './local-defaults.js';

const ADMIT_TIMEOUT_MS = 15_000;
const ADMIT_RETRY_MS = 500;

interface RegionFlags {
  readonly regions: string[];
  /** Milliseconds. */
  readonly roundTrip: number;
}

interface DirOption {
  readonly dir: string;
}

/** Returns the --dir flag for a command that a message suggests, quoted for a shell. */
const dirOf = ({ dir }: DirOption): string => {
  if (dir === DEFAULT_CLUSTER_DIR) return '';
  return ` --dir ${/^[\w./-]+$/.test(dir) ? dir : `'${dir.replaceAll("'", "'\\''")}'`}`;
};

/** Returns the value of --dir as text. */
const dirOption = (context: Context): DirOption => ({ dir: toUtf8(context.options<DirOption>().dir) });
const folderOf = (context: Context): string => resolve(dirOption(context).dir);
const regionsIn = (context: Context): LocalRegions | undefined =>
  LocalRegions.existIn(folderOf(context)) ? LocalRegions.open(folderOf(context)) : undefined;

function open(context: Context): LocalCluster {
  const [first] = regionsIn(context)?.clusters.keys() ?? [];
  if (first === undefined) return LocalCluster.open(folderOf(context));
  const { dir } = dirOption(context);
  throw new ConfigError(`${dir} has a cluster for each region: choose one with${dirOf({ dir: join(dir, first) })}`);
}

const print = (text: string): void => write(fromUtf8(text));

const PAGE_OPTIONS = ['cors', 'hostWhitelist'] as const;

const givenOptions = (context: Context): string[] =>
  [...context.commandLine.given.keys()].map(({ property }) => property);

/** Returns only the lists that the command line has, because the cluster keeps the others. Throws ConfigError. */
function allowedPages(context: Context): AllowedPages {
  const options = context.options<Required<AllowedPages>>();
  const given = PAGE_OPTIONS.filter((name) => givenOptions(context).includes(name));
  const pages = Object.fromEntries(given.map((name) => [name, options[name].filter((entry) => entry !== '')]));
  checkAllowedPages(pages);
  return pages;
}

export const up: Run = async (context) => {
  const { nodes, basePort, history } = context.options<{ nodes: number; basePort: number; history: number }>();
  if (history < 0) refuse('--history: write 0 or more');
  const options = { ...dirOption(context), nodes, basePort, flags: [retentionFlag(history)] };
  if (context.options<RegionFlags>().regions.length > 0 || LocalRegions.existIn(folderOf(context)))
    return upRegions(context, options);
  const running = await LocalCluster.up(resolve(options.dir), options, allowedPages(context));
  printMembers(running);
  for (const { name } of running.removed) print(`${name}  not started: it was removed from the cluster\n`);
  const ignored = ignoredFlags(running, options, (name) => givenOptions(context).includes(name));
  if (ignored.length > 0) {
    const warning = `\nWarning: ${ignored.join(' and ')} is ignored: the cluster in ${options.dir} exists, with ${count(running.members.length)}. "kvctl cluster add${dirOf(options)}" starts one more. For a new cluster name another folder with --dir, or remove this one with "kvctl cluster down --remove${dirOf(options)}"\n`;
    writeError(fromUtf8(warning));
  }
  printEndpoints(running);
};

async function upRegions(context: Context, options: UpOptions): Promise<void> {
  const { regions, roundTrip: roundTripMs } = context.options<RegionFlags>();
  const pages = allowedPages(context);
  const existing = regionsIn(context);
  const running = existing ?? (await LocalRegions.create(folderOf(context), { ...options, regions, roundTripMs }));
  await running.start(pages);
  running.startLinks();
  for (const [name, cluster] of running.clusters) {
    print(`region ${name}\n`);
    printMembers(cluster);
    print(`--endpoints=${cluster.endpoints.join(',')}\noptions of a RegionalClient: ${running.layoutFile(name)}\n\n`);
  }
  const dir = dirOf(dirOption(context));
  print(`a round trip between regions takes ${running.roundTripMs} ms; "kvctl cluster cut${dir}" cuts the link\n`);
  if (existing !== undefined && givenOptions(context).some((name) => name !== 'dir' && !(name in pages)))
    writeError('Warning: the regions exist, so they keep their names, sizes, ports and round trip\n');
}

/** `cluster cut` and `cluster heal`. */
export const changeLink =
  (change: 'cut' | 'heal'): Run =>
  async (context) => {
    const state = await LocalRegions.open(folderOf(context)).link(change);
    if (state === 'stopped')
      throw new ConfigError(
        `the regions are not running: start them with "kvctl cluster up${dirOf(dirOption(context))}"`,
      );
    print(`the link between the regions is ${state}\n`);
  };

export const add: Run = async (context) => {
  const running = open(context);
  await running.join(({ peerUrl }) => admit(running.endpoints, peerUrl));
  printMembers(running);
  printEndpoints(running);
};

export const down: Run = async (context) => {
  const { remove } = context.options<{ remove: boolean }>();
  await (regionsIn(context) ?? open(context)).down(remove);
  print(
    remove ? 'stopped and removed\n' : `stopped; start it again with "kvctl cluster up${dirOf(dirOption(context))}"\n`,
  );
};

export const status: Run = async (context) => {
  const regions = regionsIn(context);
  if (regions === undefined) return printStatus(open(context));
  for (const [name, cluster] of regions.clusters) {
    print(`region ${name}\n`);
    await printStatus(cluster);
  }
  print(`the link between the regions is ${await regions.link()}\n`);
};

async function printStatus(cluster: LocalCluster): Promise<void> {
  const rows: string[][] = [];
  for (const member of cluster.members) {
    const state = cluster.runs(member) ? ((await isHealthy(member.clientUrl)) ? 'serving' : 'not healthy') : 'stopped';
    rows.push([member.name, member.clientUrl, member.peerUrl, member.pid === 0 ? '-' : String(member.pid), state]);
  }
  print(formatTable(['member', 'clients', 'peers', 'pid', 'state'], rows));
}

export const logs: Run = async (context, [given = '']) => {
  const name = toUtf8(given);
  const lines = readFileSync(open(context).member(name).logFile, 'utf8').trimEnd().split('\n');
  print(`${lines.slice(-context.options<{ lines: number }>().lines).join('\n')}\n`);
};

export const kill: Run = async (context, [given = '']) => {
  const name = toUtf8(given);
  const running = open(context);
  const member = running.member(name);
  running.kill(member);
  await running.ended(member);
  print(`killed ${name}; start it again with "kvctl cluster restart ${name}${dirOf(dirOption(context))}"\n`);
};

export const restart: Run = async (context, [given = '']) => {
  const name = toUtf8(given);
  const running = open(context);
  await running.restart(running.member(name));
  print(`${name} is back\n`);
};

const count = (members: number): string => (members === 1 ? 'one member' : `${members} members`);

/** Returns the given flags that have no effect, because an existing cluster keeps its size and ports. */
function ignoredFlags(
  { members }: LocalCluster,
  { nodes, basePort }: { readonly nodes: number; readonly basePort: number },
  isGiven: (name: string) => boolean,
): string[] {
  const hasPort = basePort === 0 || members[0]?.clientUrl.endsWith(`:${basePort}`) === true;
  return [
    ...(isGiven('nodes') && members.length !== nodes ? [`--nodes ${nodes}`] : []),
    ...(isGiven('basePort') && !hasPort ? [`--base-port ${basePort}`] : []),
    ...(isGiven('history') ? ['--history'] : []),
  ];
}

/** Registers a new member with the cluster (MemberAdd). */
async function admit(endpoints: readonly string[], peerUrl: string): Promise<void> {
  const { Client } = await import('../../../../src/client/index.js');
  const client = new Client({ endpoints });
  const end = performance.now() + ADMIT_TIMEOUT_MS;
  try {
    for (;;) {
      try {
        await client.cluster.add([peerUrl]);
        return;
      } catch (error) {
        // The cluster reports itself unhealthy for a few seconds after a member starts, so that error is retried.
        if (!errors.unhealthy.is(error) || performance.now() > end) throw error;
        await pause(ADMIT_RETRY_MS);
      }
    }
  } finally {
    client.close();
  }
}

function printEndpoints(cluster: LocalCluster): void {
  const endpoints = cluster.endpoints.join(',');
  print(`\nexport KVCTL_ENDPOINTS=${endpoints}\nexport ETCDCTL_ENDPOINTS=${endpoints}\n`);
}

function printMembers(cluster: LocalCluster): void {
  for (const member of cluster.members) print(`${member.name}  ${member.clientUrl}  pid ${member.pid}\n`);
}
