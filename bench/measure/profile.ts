// Summarizes V8 CPU profiles of the Hexkeep servers by function and by file.

import { readdirSync, readFileSync } from 'node:fs';
import { SourceMap } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { ROOT } from '../../test/support/harness/paths.js';

/** Lines and columns count from 0. */
interface CallFrame {
  readonly functionName: string;
  readonly url: string;
  readonly lineNumber: number;
  readonly columnNumber: number;
}

interface ProfileNode {
  readonly id: number;
  readonly callFrame: CallFrame;
}

interface CpuProfile {
  readonly nodes: readonly ProfileNode[];
  readonly samples: readonly number[];
  readonly timeDeltas: readonly number[];
}

/** Node options that write a CPU profile into `folder` when the process exits normally. */
export function profilingOptions(folder: string): string[] {
  return ['--cpu-prof', `--cpu-prof-dir=${folder}`, '--cpu-prof-interval=500'];
}

/** The last one is where a member on an emulated machine sleeps. */
const NOT_WORK = new Set(['(idle)', '(root)', 'waitForSlowCore']);

function shortUrl(url: string): string {
  return url
    .replace('file://', '')
    .replace(`${ROOT}/`, '')
    .replace(/^.*\/node_modules\//, '');
}

const SERVER = join(ROOT, 'dist/cli/kvd/bundle.js');
const SERVER_URL = pathToFileURL(SERVER).href;

/** Maps a frame of the bundled server to its original module, using the source map. */
function originOf(frame: CallFrame, map: SourceMap): CallFrame {
  if (frame.url !== SERVER_URL) return frame;
  const found = map.findEntry(frame.lineNumber, frame.columnNumber);
  if (!('originalSource' in found)) return frame;
  return { ...frame, url: join(SERVER, '..', found.originalSource), lineNumber: found.originalLine };
}

/** Self time in µs by function and by file, excluding idle time. */
function selfTimes(
  profile: CpuProfile,
  map: SourceMap,
): { byFunction: Map<string, number>; byFile: Map<string, number> } {
  const frames = new Map(profile.nodes.map(({ id, callFrame }) => [id, originOf(callFrame, map)]));
  const byFunction = new Map<string, number>();
  const byFile = new Map<string, number>();
  const add = (map: Map<string, number>, name: string, us: number): void => {
    map.set(name, (map.get(name) ?? 0) + us);
  };
  profile.samples.forEach((id, i) => {
    const frame = frames.get(id);
    const us = profile.timeDeltas[i] ?? 0;
    if (frame === undefined || NOT_WORK.has(frame.functionName)) return;
    // This native function of the inspector starts the profiler.
    if (frame.functionName === 'dispatch' && frame.url === '') return;
    const file = shortUrl(frame.url) || frame.functionName;
    add(byFile, file, us);
    add(byFunction, `${frame.functionName || '(anonymous)'} ${shortUrl(frame.url)}:${frame.lineNumber + 1}`, us);
  });
  return { byFunction, byFile };
}

function top(map: ReadonlyMap<string, number>, count: number, total: number): string[] {
  return [...map]
    .sort((a, b) => b[1] - a[1])
    .slice(0, count)
    .map(([name, us]) => `${((100 * us) / total).toFixed(1).padStart(6)} %  ${name}`);
}

/** The files that record metrics, request timing and usage. */
const OBSERVING = /observability\/|multiraft\/timing\/|call-record|recorded-stream|request-observer|@prometheus-io/;

function observingShare(byFile: ReadonlyMap<string, number>, total: number): string {
  const us = [...byFile].reduce((sum, [file, one]) => (OBSERVING.test(file) ? sum + one : sum), 0);
  return `${((100 * us) / total).toFixed(1)} %`;
}

/** Summarizes each profile in the folder, starting with the busiest process (usually the leader). */
export function summarizeProfiles(folder: string): string {
  const map = new SourceMap(JSON.parse(readFileSync(`${SERVER}.map`, 'utf8')));
  const profiles = readdirSync(folder)
    .filter((name) => name.endsWith('.cpuprofile'))
    .map((name) => {
      const times = selfTimes(JSON.parse(readFileSync(join(folder, name), 'utf8')) as CpuProfile, map);
      const total = [...times.byFile.values()].reduce((a, b) => a + b, 0);
      return { name, total, ...times };
    })
    .sort((a, b) => b.total - a.total);
  return profiles
    .flatMap(({ name, total, byFunction, byFile }) => [
      `${name}: ${(total / 1e6).toFixed(2)} s busy, ${observingShare(byFile, total)} of it in metrics, request timing and usage`,
      ' by function',
      ...top(byFunction, 25, total),
      ' by file',
      ...top(byFile, 15, total),
      '',
    ])
    .join('\n');
}
