// Starts kvd with random settings. It must serve, wait for a server that the settings name, or say which setting is wrong.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { stringify } from 'yaml';
import { toAuditSettings, toLogSettings, toNodeConfig } from '../../../cli/kvd/config.js';
import { envName, FLAGS } from '../../../cli/kvd/flags.js';
import { memoryLimitOf } from '../../../cli/kvd/memory-limit.js';
import { checkProtections } from '../../../cli/kvd/protections/check.js';
import { noWarnings, parseArguments } from '../../../cli/kvd/settings.js';
import { standbySourceOf } from '../../../cli/kvd/standby-source.js';
import { slowThresholdsOf, tracingOf } from '../../../cli/kvd/tracing-settings.js';
import { ConfigError } from '../../../src/errors.js';
import { freePorts, releasePorts } from '../../../src/net/free-ports.js';
import type { Random } from '../../../src/runtime/ports.js';
import { TestAuthority } from '../../support/fakes/certificates.js';
import { seeded } from '../../support/fakes/scheduler.js';
import { NO_AWS } from '../../support/harness/no-aws.js';
import { KVD, ROOT } from '../../support/harness/paths.js';
import { INHERITED_OPTIONS } from '../../support/harness/short-runs.js';
import { type Entries, VARIABLES, Values } from './values.js';

export type Outcome = 'serves' | 'waits' | 'refuses';

export interface Start {
  readonly settings: Entries;
  readonly variables: Entries;
  readonly source: 'flags' | 'environment' | 'file';
}

/** Longer than kvd waits for a name to resolve. */
export const START_MS_MAX = 60_000;
const POLL_MS = 100;
/** How often a member that may wait must respond before it is stopped. */
const WAITING_POLLS = 15;
/** With these, a member may wait for other servers, or be unhealthy because it has no space. */
const MAY_WAIT = /^(join|discovery-srv|standby-of|initial-cluster(-state)?|quota-backend-bytes)$/;
/** What JavaScript and Node.js say about a bug, even if it is wrapped in another message. */
const INTERNAL =
  /internal error|TypeError|RangeError|is not a function|Cannot read prop|Timeout\w+Warning|\[object |NaN/;

const argumentsOf = (settings: Entries): string[] =>
  Object.entries(settings).map(([name, value]) => `--${name}=${value}`);

function isRefusedEarly(entries: Entries): boolean {
  try {
    const { settings, mentions } = parseArguments(argumentsOf(entries));
    checkProtections({ settings, mentions, file: undefined, home: undefined, hasData: () => false }, noWarnings);
    toLogSettings(settings);
    toAuditSettings(settings);
    slowThresholdsOf(settings);
    tracingOf(settings, '');
    memoryLimitOf(settings, 2 ** 32, false, noWarnings);
    standbySourceOf(settings, toNodeConfig(settings));
    if (settings.has('bootstrap-expect') && !settings.has('join')) return true;
    return false;
  } catch (error) {
    return error instanceof ConfigError;
  }
}

function drawStart(random: Random, values: Values): Start {
  const [feature, related] = values.feature();
  let settings = { ...values.base(), ...feature };
  // Another configuration file would bring back the default addresses.
  const all = FLAGS.filter(({ name }) => name !== 'config-file');
  const used = all.filter(({ effect }) => effect === 'used');
  const groups = [
    all,
    used,
    used.filter(({ kind }) => kind !== 'string'),
    used.filter(({ name }) => related.test(name)),
  ];
  // Most paths and URLs are unusable, and the first of them would hide all other settings.
  let placesLeft = random.below(2);
  for (let left = 4 + random.below(40); left > 0; left--) {
    const flag = values.pick(values.pick(groups));
    const value = values.ofFlag(flag);
    if (/^\/|:\/\//.test(value) && placesLeft-- <= 0) continue;
    const next = { ...settings, [flag.name]: value };
    // A process is expensive, so most cases must get past the parser.
    if (!isRefusedEarly(next) || random.below(100) === 0) settings = next;
  }
  const variable = values.pick(VARIABLES);
  const hasNul = Object.values(settings).some((value) => value.includes('\0'));
  return {
    settings,
    variables: { [variable]: values.ofVariable(variable).replaceAll('\0', '') },
    source: hasNul ? 'file' : values.pick(['flags', 'environment', 'file'] as const),
  };
}

function spawnKvd({ settings, variables, source }: Start, folder: string, ports: readonly number[]) {
  const env: NodeJS.ProcessEnv = {
    ...NO_AWS,
    AWS_ACCESS_KEY_ID: 'test',
    AWS_SECRET_ACCESS_KEY: 'test',
    PATH: process.env['PATH'],
    HOME: folder,
    TMPDIR: folder,
    HEXKEEP_FUZZ_PORTS: ports.join(),
    ...variables,
  };
  if (source === 'environment') for (const [name, value] of Object.entries(settings)) env[envName(name)] = value;
  if (source === 'file') writeFileSync(join(folder, 'kvd.yml'), stringify(settings));
  const args = { flags: argumentsOf(settings), environment: [], file: ['--config-file=kvd.yml'] }[source];
  const options = [...INHERITED_OPTIONS, '--require', join(ROOT, 'test/fuzz/start/own-network.cjs')];
  return spawn(process.execPath, [...options, KVD, ...args], { cwd: folder, env, stdio: ['ignore', 'ignore', 'pipe'] });
}

/** Whether the message has the name of a flag or variable, or the path or address in a value. */
function namesCause(message: string, { settings, variables }: Start): boolean {
  if (FLAGS.some(({ name }) => message.includes(`--${name}`))) return true;
  const parts = Object.entries({ ...settings, ...variables }).flatMap(([name, value]) => [
    name,
    envName(name),
    ...(value.match(/\/\w[\w./-]{8,60}|:\d{5}|\w+\.pem/g) ?? []),
  ]);
  return parts.some((part) => message.includes(part));
}

/** Resolves to undefined if nothing responds. */
const isHealthy = (url: string): Promise<boolean | undefined> =>
  fetch(`${url}/health`, { method: 'GET', signal: AbortSignal.timeout(START_MS_MAX) }).then(
    async (response) => (await response.text()).includes('"true"'),
    () => undefined,
  );

/** The last of `ports` is for health checks. Rejects if kvd does anything but the three outcomes. */
export async function runStart(start: Start, folder: string, ports: readonly number[]): Promise<[Outcome, string]> {
  const probe = `http://127.0.0.1:${ports.at(-1)}`;
  const settings = {
    ...start.settings,
    'listen-metrics-urls': `${probe},${start.settings['listen-metrics-urls'] ?? ''}`,
  };
  const child = spawnKvd({ ...start, settings }, folder, ports);
  const closed = once(child, 'close');
  const deadline = setTimeout(() => child.kill('SIGKILL'), START_MS_MAX);
  let output = '';
  child.stderr.setEncoding('utf8').on('data', (text: string) => {
    output += text;
  });
  const mayWait = Object.keys(settings).some((name) => MAY_WAIT.test(name));
  let outcome: Outcome | undefined;
  for (let polls = 0; outcome === undefined && child.exitCode === null && child.signalCode === null;) {
    const health = await isHealthy(probe);
    if (health === true) outcome = 'serves';
    else if (mayWait && (health === false || output !== '') && ++polls >= WAITING_POLLS) outcome = 'waits';
    await sleep(POLL_MS);
  }
  child.kill('SIGTERM');
  const [code, signal] = await closed;
  clearTimeout(deadline);
  const message = /^kvd: .*/m.exec(output)?.[0] ?? '';
  const bug = output.split('\n').find((line) => INTERNAL.test(line));
  if (bug === undefined && code === 0 && outcome !== undefined) return [outcome, ''];
  if (bug === undefined && code === 1 && namesCause(message, start)) return ['refuses', message];
  const report = `kvd ended with ${code ?? signal} (${outcome ?? 'never served'}): ${bug ?? (message || output.slice(-600))}\n${JSON.stringify(start)}`;
  throw new Error(report.replace(/x{100,}/g, ({ length }) => `x*${length}`));
}

/** Gives `run` a folder with the files of `Values`, and reserved ports. */
export async function inFolder<T>(
  random: Random,
  run: (values: Values, folder: string, ports: readonly number[]) => Promise<T>,
): Promise<T> {
  const ports = await freePorts(5);
  const authority = new TestAuthority();
  try {
    return await run(new Values(random, authority, ports.slice(0, -1)), authority.folder, ports);
  } finally {
    authority.remove();
    releasePorts(ports);
  }
}

/** Runs one case. A member that has served may be started again on its data, with other settings. */
export function fuzzStart(seed: number): Promise<Outcome> {
  const random = seeded(seed);
  return inFolder(random, async (values, folder, ports) => {
    const first = drawStart(random, values);
    const [outcome] = await runStart(first, folder, ports);
    const isAlone = !Object.keys(first.settings).some((name) => MAY_WAIT.test(name));
    if (outcome === 'serves' && isAlone && random.below(2) === 0)
      await runStart(drawStart(random, values), folder, ports);
    return outcome;
  });
}
