// Tests the command as users run it: real processes, exit codes and output.

import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { call, sim } from '../../test/support/harness/jepsen-lite.js';
import { ALL_SEEDS, seeds } from '../../test/support/seeds.js';
import { FAULT_KINDS } from '../nemesis/generate.js';
import { REAL_FAULT_KINDS } from '../real/faults.js';
import type { Totals } from '../sim/summary.js';
import { ALL_WORKLOADS } from '../workloads/index.js';

const PROGRAM = 'dist/jepsen-lite/cli/program.js';

const folder = mkdtempSync(join(tmpdir(), 'jepsen-lite-cli-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

describe('sim', () => {
  it('finds no anomaly, and prints a summary', () => {
    const selected = seeds(6);
    const [first = 1, count] = [selected[0], selected.length];
    expect(selected, 'the command takes a range of seeds').toEqual(selected.map((_, i) => first + i));
    const { code, out } = sim('--first', String(first), '--seeds', String(count), '--safety', '3', '--json');
    expect(out.match(/^seed \d+ failed[\s\S]*?again: .*$/gm) ?? []).toEqual([]);
    expect(code).toBe(0);
    const totals = JSON.parse(out.trim().split('\n').at(-1) ?? '') as Totals;
    expect(totals).toMatchObject({ seeds: count, failed: 0, anomalies: [] });
    // The runs had many operations and kinds of faults and lasted for the whole fault phase.
    if (ALL_SEEDS) expect(Object.keys(totals.faults).length).toBeGreaterThan(20);
    expect(Object.values(totals.operations).reduce((sum, o) => sum + o.ok, 0)).toBeGreaterThan(count * 100);
    expect(totals.simulatedMs).toBeGreaterThan(count * 3_000);
    expect(out).toMatch(/ simulated in .*: [\d.,]+ times as fast as real time/);
  });
});

/** Runs several quick invocations in one process, because loading the program takes longer than any of them. */
function callAll(calls: readonly (readonly string[])[]): { code: number; out: string; err: string }[] {
  const script = `
    const { main } = await import(${JSON.stringify(pathToFileURL(PROGRAM).href)});
    const write = process.stdout.write.bind(process.stdout);
    const told = [];
    for (const args of ${JSON.stringify(calls)}) {
      let [out, err] = ['', ''];
      process.stdout.write = (text) => ((out += text), true);
      process.stderr.write = (text) => ((err += text), true);
      process.exitCode = 0;
      await main(['node', 'jepsen-lite', ...args]);
      told.push({ code: process.exitCode, out, err });
    }
    process.exitCode = 0;
    write(JSON.stringify(told));`;
  return JSON.parse(execFileSync(process.execPath, ['--input-type=module', '-e', script], { encoding: 'utf8' }));
}

describe('usage errors', () => {
  const mistakes: [args: string[], says: RegExp][] = [
    [['sim', '--seeds', '0'], /whole number of at least 1/],
    [['sim', '--workloads', 'regster'], /no workload "regster": choose from register/],
    [['sim', '--faults', 'earthquake'], /no fault "earthquake": choose from isolate/],
    [['sim', '--features', 'tls'], /no feature "tls": write none or random, or choose from authentication/],
    [['sim', '--features', 'join', '--profile', 'operations'], /"operations" cannot be combined with "join"/],
    [['sim', '--partitions', '0'], /whole number of at least 1/],
    [['sim', '--world', 'core', '--faults', 'crash'], /--faults applies only to --world cluster/],
    [['sim', '--world', 'core', '--reports', 'x'], /--reports applies only to --world cluster/],
    [['sim', '--world', 'quiet', '--faults', 'crash'], /with --world quiet only the seeds/],
    [['sim', '--world', 'quiet', '--partitions', '4'], /--partitions applies only to --world cluster/],
    [['sim', '--trace', '/tmp/x', '--seeds', '2'], /--seeds 1/],
    [['sim', '--seeds', '1', '--trace', '/nowhere/x'], /no such file or directory/],
    [['replay'], /a seed is required/],
    [['replay', 'seven'], /whole number/],
    [['replay', '--plan', '/nowhere/plan.json'], /no such file/],
    [['replay', '--plan', 'package.json'], /invalid plan: "seed" is not a number/],
    [['replay', '--plan', 'README.md'], /README.md: not valid JSON/],
    [['replay', '7', '--plan', 'package.json'], /cannot be combined with a seed/],
    [['replay', '--grows', '--plan', 'package.json'], /cannot be combined with a seed/],
    // Output paths are checked before the run, which may take hours.
    [['replay', '7', '--html', '/nowhere/x.html'], /^jepsen-lite: --html \/nowhere\/x.html: .*no such file/],
    [['run', '--history', '/nowhere/x.edn'], /^jepsen-lite: --history .*no such file/],
    [['run', '--services', 'node1'], /requires --endpoints/],
    [['run', '--endpoints', '127.0.0.1:1,127.0.0.1:2', '--services', 'node1'], /2 endpoints need as many services/],
    [['report', 'README.md'], /is not a stored run/],
    [['report', '/nowhere/run.json'], /no such file/],
    [['mutants', 'no-such-bug'], /no mutant "no-such-bug"/],
    [['run', '--faults', 'earthquake'], /no fault "earthquake"/],
    [['simulate'], /unknown command/],
  ];
  let results: ReturnType<typeof callAll> = [];
  beforeAll(() => {
    results = callAll(mistakes.map(([args]) => args));
  });

  it.each(mistakes.map(([args, says], i) => ({ args, says, i })))(
    '$args: exits with 2 and explains the error',
    ({ says, i }) => {
      expect(results[i]?.err).toMatch(says);
      expect(results[i]?.code).toBe(2);
    },
  );

  it('report rejects a file that is not a stored run', () => {
    const file = join(folder, 'other.json');
    writeFileSync(file, '{"hello":1}');
    const { code, err } = call('report', file);
    expect([code, err]).toEqual([2, expect.stringContaining('is not a stored run')]);
  });
});

describe('help', () => {
  const commands = ['sim', 'search', 'run', 'soak', 'replay', 'mutants', 'report'];
  let results: ReturnType<typeof callAll> = [];
  beforeAll(() => {
    results = callAll(commands.map((name) => [name, '--help']));
  });

  it.each(commands)('%s has a help text', (name) => {
    const help = results[commands.indexOf(name)];
    expect(help?.code).toBe(0);
    expect(help?.out.length).toBeGreaterThan(300);
  });

  it.each([
    ['sim', FAULT_KINDS],
    ['replay', FAULT_KINDS],
    ['run', REAL_FAULT_KINDS],
  ])('%s lists the available workloads and faults', (name, kinds) => {
    const out = results[commands.indexOf(name)]?.out;
    for (const word of [...ALL_WORKLOADS.map((w) => w.name), ...kinds]) {
      expect(out).toMatch(new RegExp(`^  ${word} +\\w`, 'm'));
    }
  });
});
