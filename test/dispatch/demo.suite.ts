// The demo with two cities in two regions, and on etcd.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { track } from '../support/harness/cleanup.js';
import { Cluster } from '../support/harness/cluster.js';
import { ROOT } from '../support/harness/paths.js';

/** Resolves to the output of a small run, which must succeed. */
async function demo(...flags: string[]): Promise<string> {
  const program = join(ROOT, 'dist', 'examples', 'dispatch', 'main.js');
  const child = spawn(process.execPath, [program, '--cells=12', '--dispatchers=2', '--rate=2', ...flags]);
  track(child);
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += chunk));
  const [code] = await once(child, 'close');
  expect(code, output).toBe(0);
  return output;
}

it('runs two cities under faults, and keeps each in its region', async () => {
  const output = await demo('--cities=2', '--seconds=35');
  expect(output.match(/^PROVEN/gm)).toHaveLength(2);
  expect(output).toMatch(/killed vienna-\d.*paused washington-\d/s);
  expect(output).toMatch(
    /12 cells │ node[123] +│ node[123], node[123] │\n.* 12 cells │ node[456] +│ node[456], node[456] │/,
  );
  expect(output).toContain("Each city's replicas are all in its region.");
});

it('runs on etcd', async () => {
  await using cluster = await Cluster.start({ kind: 'etcd', size: 1 });
  const output = await demo('--seconds=12', `--endpoints=${cluster.endpoints.join(',')}`);
  expect(output).toMatch(/killed dispatcher-\d.*PROVEN.*billed exactly once/s);
});
