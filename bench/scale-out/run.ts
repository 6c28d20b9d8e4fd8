// Runs the scale-out benchmark, prints its tables and publishes them.

import { CpuShares } from '../clusters/cgroup.js';
import { etcdVersion } from '../clusters/etcd-version.js';
import { note } from '../note.js';
import { checkRuns, publishScaleOut, saved } from '../report/publish.js';
import { measurePart } from './measure.js';
import type { Options } from './options.js';
import { type Point, select } from './results.js';
import { costsTable, partSection } from './tables.js';

/** Exits before a long measurement if the part with CPU quotas could not follow it. */
function checkQuotas({ share, peer }: Options): void {
  if (peer) etcdVersion();
  try {
    new CpuShares(share / 100);
  } catch (error) {
    note(`error: CPU quotas need root on Linux, and a --share of at least 5: ${(error as Error).message}`);
    note('--parts emulated,capacity runs without them.');
    process.exit(2);
  }
}

/** Resolves to whether all results can be trusted. */
export async function runScaleOut(options: Options): Promise<boolean> {
  const { parts, out } = options;
  const points: Point[] = [];
  const keep = (found: readonly Point[]): void => {
    points.push(...found);
    if (out !== undefined) publishScaleOut(out, found);
  };
  if (options.render) keep(saved<Point[]>(out, 'scale-out'));
  else {
    checkRuns(out, options.runs);
    if (parts.includes('quotas')) checkQuotas(options);
    for (const part of parts) await measurePart(part, options, keep);
  }
  for (const part of parts) {
    process.stdout.write(`## ${part}\n\n${partSection(points, part)}\n\n`);
    if (part !== 'capacity') process.stdout.write(`${costsTable(select(points, { part }))}\n\n`);
  }
  const refused = points.filter(({ refusal }) => refusal !== undefined);
  for (const { part, row, server, members, refusal } of refused)
    note(`REFUSED: ${part}, ${row}, ${server}, ${members} members: ${refusal}`);
  return refused.length === 0;
}
