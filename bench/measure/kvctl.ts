// Runs kvctl, and measures its time and its peak memory.

import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { track } from '../../test/support/harness/cleanup.js';
import { ROOT } from '../../test/support/harness/paths.js';
import { sum } from './member-metrics.js';

/** Makes a Node.js process print its peak resident memory in KiB when it exits. */
const REPORT_PEAK = `--import=data:text/javascript,process.on('exit',()=>console.error('peak',process.resourceUsage().maxRSS))`;

export function kvctl(...args: string[]): { stop(): void; ended: Promise<{ seconds: number; peakBytes: number }> } {
  const beganMs = performance.now();
  const program = [REPORT_PEAK, join(ROOT, 'dist/cli/kvctl.js'), ...args];
  const child = spawn(process.execPath, program, { stdio: ['ignore', 'ignore', 'pipe'] });
  track(child);
  let errors = '';
  child.stderr.on('data', (chunk) => {
    errors += chunk;
  });
  const ended = new Promise<number | null>((resolve) => child.once('close', resolve)).then((code) => {
    if (code !== 0) throw new Error(`kvctl ${args.join(' ')} failed: ${errors}`);
    return { seconds: (performance.now() - beganMs) / 1_000, peakBytes: 1_024 * sum(errors, /^peak (\d+)$/gm) };
  });
  return { stop: () => child.kill('SIGTERM'), ended };
}
