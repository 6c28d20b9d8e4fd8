// `npm run bench`: ours and etcd under the same load, in turn, as a table.

import { mkdirSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { TestAuthority } from '../test/fakes/certificates.js';
import { removeFolder, temporaryFolder } from '../test/harness/cleanup.js';
import { Cluster, type ClusterOptions } from '../test/harness/cluster.js';
import type { Kind } from '../test/harness/member.js';
import { auditFlags, guard } from './guard.js';
import { measure, warmUp } from './measure.js';
import { type BenchOptions, parseOptions } from './options.js';
import { profilingOptions, summarizeProfiles } from './profile.js';
import type { Row } from './row.js';
import { formatTable, type Measurement, OTHER_BUILD, PEER, type RowResult } from './table.js';

const note = (text: string): void => void process.stderr.write(`${text}\n`);

/** What is measured in turn, with its name in the table. */
interface Server {
  readonly name: string;
  readonly kind: Kind;
  readonly flags: readonly string[];
  /** Another build. */
  readonly kvd?: string;
  readonly isEncrypted?: boolean;
  readonly isGuarded?: boolean;
}

const KEY = '--encryption-key-command=echo 0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef';

function servers({ peer, peerOnly, partitions, against, encrypted }: BenchOptions): Server[] {
  const theirs: Server = { name: PEER, kind: 'etcd', flags: [] };
  if (peerOnly) return [theirs];
  const choices = partitions.length === 0 ? [undefined] : partitions;
  const ours = choices.flatMap((n): Server[] => {
    const name = n === undefined ? 'hexkeep' : `hexkeep, ${n} partition${n === '1' ? '' : 's'}`;
    const flags = n === undefined ? [] : [`--partitions=${n}`];
    const now: Server = { name, kind: 'hexkeep', flags };
    const all = encrypted ? [now, { ...now, name: `${name}, encrypted disk`, flags: [...flags, KEY] }] : [now];
    return against === undefined
      ? all
      : [...all, { ...now, name: n === choices[0] ? OTHER_BUILD : `${OTHER_BUILD}, ${n} partitions`, kvd: against }];
  });
  return peer === 'etcd' ? [...ours, theirs] : ours;
}

/** Its load generator can encrypt. */
const canEncrypt = ({ name }: Row): boolean => /^s?(put|get)\d/.test(name);

/** Each with TLS behind itself without, where that is asked for. */
const serversFor = (row: Row, options: BenchOptions): Server[] =>
  servers(options).flatMap((server) => {
    if (!options.tls || !canEncrypt(row)) return [server];
    const encrypted = { ...server, name: `${server.name}, TLS`, isEncrypted: true };
    const guarded = { ...encrypted, name: `${encrypted.name}, users, limits, audit`, isGuarded: true };
    return options.guarded && server.kind === 'hexkeep' ? [server, encrypted, guarded] : [server, encrypted];
  });

const round = (n: number | undefined): string => (n === undefined ? '-' : n.toFixed(n < 10 ? 2 : 0));

function describe(m: Measurement): string {
  const figures = `${round(m.perSecond)} ops/s, p50 ${round(m.p50Ms)} ms, p99 ${round(m.p99Ms)} ms`;
  return `${figures}, ${round(m.cpuUs)} µs CPU/op, others ${m.otherCores.toFixed(2)} cores`;
}

let authority: TestAuthority | undefined;

/** The same for all clusters of this run. */
function certificates(): Pick<ClusterOptions, 'scheme' | 'ca'> & { readonly flags: readonly string[] } {
  authority ??= new TestAuthority();
  const { certFile, keyFile } = authority.issue('member');
  const flags = ['', 'peer-'].flatMap((port) => [`--${port}cert-file=${certFile}`, `--${port}key-file=${keyFile}`]);
  return {
    scheme: 'https',
    ca: authority.ca.cert,
    flags: [...flags, `--peer-trusted-ca-file=${authority.caFile}`, '--peer-client-cert-auth'],
  };
}

/** A cluster that is warm for a row. */
interface Subject {
  readonly server: Server;
  measure(): Promise<Measurement>;
  close(): Promise<void>;
}

/** Fresh for every row: history left by one must not weigh on the next. */
async function start(row: Row, server: Server, seconds: number, profiles: string | undefined): Promise<Subject> {
  const { name, kind, flags, kvd, isEncrypted = false, isGuarded = false } = server;
  const into = kind === 'hexkeep' && profiles !== undefined ? join(profiles, row.name) : undefined;
  if (into !== undefined) mkdirSync(into, { recursive: true });
  const nodeOptions = into === undefined ? [] : profilingOptions(into);
  const tls = isEncrypted ? certificates() : { flags: [] };
  const common = { kind, nodeOptions, ...(kvd !== undefined && { kvd }) };
  const audit = isGuarded ? temporaryFolder('audit') : undefined;
  const more = audit === undefined ? [] : auditFlags(audit);
  const cluster = await Cluster.start({ ...common, ...tls, flags: [...flags, ...tls.flags, ...more] });
  const close = async (): Promise<void> => {
    if (into !== undefined) await Promise.all(cluster.members.map((m) => m.stop()));
    await cluster.close();
    if (audit !== undefined) removeFolder(audit);
  };
  const explained = (error: unknown): Error =>
    new Error(`${row.name} on ${name}: ${(error as Error).message}\n${cluster.logs(1_500)}`, { cause: error });
  try {
    if (isGuarded) await guard(cluster);
    await warmUp(row, cluster, seconds);
  } catch (error) {
    const told = explained(error);
    await close();
    throw told;
  }
  return { server, close, measure: () => measure(row, cluster, seconds).catch((e) => Promise.reject(explained(e))) };
}

/** The machine's own speed changes within seconds: clusters that take short turns meet the same machine. */
async function inTurn(subjects: readonly Subject[], turns: number, found: Found): Promise<void> {
  for (let turn = 0; turn < turns; turn++)
    for (const subject of turn % 2 === 0 ? subjects : subjects.toReversed())
      found(subject.server, await subject.measure());
}

type Found = (server: Server, measurement: Measurement) => void;

async function main(): Promise<void> {
  const options = parseOptions(process.argv.slice(2));
  const profiles = options.profile ? temporaryFolder('profiles') : undefined;
  const table: RowResult[] = [];
  let failed = 0;
  for (const row of options.rows) {
    const results = new Map(serversFor(row, options).map((server) => [server, [] as Measurement[]]));
    const repeat = row.disruptive === true ? 1 : options.repeat;
    const turns = row.disruptive === true ? 1 : options.turns;
    const measureTogether = async (some: readonly Server[], found: Found, into?: string): Promise<void> => {
      const subjects: Subject[] = [];
      try {
        for (const server of some) subjects.push(await start(row, server, options.seconds, into));
        await inTurn(subjects, turns, found);
      } finally {
        await Promise.all(subjects.map((subject) => subject.close()));
      }
    };
    const keep: Found = (server, measurement) => {
      results.get(server)?.push(measurement);
      note(`${row.name} ${server.name}: ${describe(measurement)}`);
    };
    const all = [...results.keys()];
    // Else who is measured first would wait for a load generator that is not compiled yet. What fails here fails again below.
    if (row.isDrivenHere === true && turns === 1) await measureTogether(all.slice(0, 1), () => {}).catch(() => {});
    for (let i = 0; i < repeat; i++)
      for (const some of turns > 1 ? [all] : all.map((server) => [server]))
        await measureTogether(some, keep, profiles).catch((error: Error) => {
          failed++;
          note(`FAILED: ${error.message}`);
        });
    table.push({ title: row.title, results: new Map([...results].map(([{ name }, found]) => [name, found])) });
    if (profiles !== undefined) note(`\n== ${row.name}\n${summarizeProfiles(join(profiles, row.name))}`);
  }
  const text = formatTable(table);
  process.stdout.write(`${text}\n`);
  if (options.out !== undefined) writeFileSync(resolve(options.out), `${text}\n`);
  if (profiles !== undefined) removeFolder(profiles);
  authority?.remove();
  process.exitCode = failed === 0 ? 0 : 1;
}

await main();
