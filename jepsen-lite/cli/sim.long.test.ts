// Runs the simulations of single components, and a replay, through the command.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { removeFolder, temporaryFolder } from '../../test/support/harness/cleanup.js';
import { call, sim } from '../../test/support/harness/jepsen-lite.js';

const folder = temporaryFolder('sim');
afterAll(() => removeFolder(folder));

describe('sim', () => {
  it('finds no anomaly in the Raft core with membership changes', () => {
    const { code, out } = call('sim', '--jobs', '2', '--world', 'core', '--seeds', '200', '--json');
    expect(code, out).toBe(0);
    expect(JSON.parse(out.trim().split('\n').at(-1) ?? '').faults.membership).toBeGreaterThan(130);
  });

  it('finds no anomaly in a group that quiesces and wakes', () => {
    const { code, out } = sim('--world', 'quiet', '--seeds', '50', '--json');
    expect(code, out).toBe(0);
    expect(JSON.parse(out.trim().split('\n').at(-1) ?? '').seeds).toBe(50);
  });

  it('finds no anomaly in RPCs between nodes', () => {
    const { code, out } = sim('--world', 'calls', '--seeds', '20', '--json');
    expect(code, out).toBe(0);
    expect(JSON.parse(out.trim().split('\n').at(-1) ?? '').operations.calls.ok).toBeGreaterThan(6_666);
  });

  it('finds no anomaly in routing rule changes', () => {
    const { code, out } = sim('--world', 'rules', '--seeds', '7', '--json');
    expect(code, out).toBe(0);
    expect(JSON.parse(out.trim().split('\n').at(-1) ?? '').faults.reroute).toBeGreaterThan(210);
  });

  it('finds no anomaly in replica placement', () => {
    const { code, out } = sim('--world', 'placement', '--seeds', '30', '--json');
    expect(code, out).toBe(0);
    expect(JSON.parse(out.trim().split('\n').at(-1) ?? '').faults.loseMember).toBeGreaterThan(40);
  });

  it('writes the same trace in another process', () => {
    const [one, two] = [join(folder, 'one'), join(folder, 'two')];
    for (const file of [one, two]) {
      expect(call('sim', '--first', '11', '--seeds', '1', '--safety', '2', '--trace', file).code).toBe(0);
    }
    const trace = readFileSync(one);
    expect(trace.length).toBeGreaterThan(100_000);
    expect(trace.equals(readFileSync(two))).toBe(true);
  });
});

describe('an anomaly', () => {
  // Locks without tokens are expected to fail.
  const small = ['--nodes', '3', '--partitions', '1', '--features', 'none'];
  const failing = ['--workloads', 'lock-unfenced', '--faults', 'freezeClient', '--safety', '8', ...small];

  it('gives exit code 1, and replay shrinks it and writes a report', () => {
    const found = sim('--seeds', '40', '--stop', ...failing);
    expect(found.code, found.out).toBe(1);
    const seed = /^seed (\d+) failed/m.exec(found.out)?.[1] as string;
    expect(found.out).toContain(`npx jepsen-lite replay ${seed} --features none --workloads lock-unfenced`);
    const [html, stored, edn] = [join(folder, 'r.html'), join(folder, 'r.json'), join(folder, 'r.edn')];
    const [plan, log] = [join(folder, 'plan.json'), join(folder, 'r.log')];
    const files = ['--html', html, '--store', stored, '--history', edn, '--save-plan', plan];
    const replayed = call('replay', seed, ...failing, ...files);
    expect(replayed.code, replayed.err).toBe(1);
    expect(replayed.out).toMatch(/shrunk in \d+ runs: \d+ faults to \d+/);
    expect(replayed.out).toMatch(/fault freezeClient/);
    for (const file of [html, stored, edn, plan]) expect(replayed.out).toContain(`: ${file}\n`);
    expect(readFileSync(html, 'utf8')).toContain('unfenced-overwrite');
    expect(readFileSync(edn, 'utf8')).toMatch(/^\{:index 0, :type :invoke, :process/);
    const again = call('report', stored, '--html', join(folder, 'again.html'));
    expect(again.code, again.err).toBe(0);
    expect(readFileSync(join(folder, 'again.html'), 'utf8')).toBe(readFileSync(html, 'utf8'));
    const planned = call('replay', '--plan', plan, '--no-shrink', '--history', log);
    expect(planned.code, planned.err).toBe(1);
    expect(planned.out).toContain(`again: npx jepsen-lite replay --plan ${plan}`);
    expect(planned.err).toContain('porcupine logs need the register workload');
  });
});
