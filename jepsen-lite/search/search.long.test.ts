import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { transformSync } from 'rolldown/utils';
import { describe, expect, it, onTestFinished } from 'vitest';
import { Coverage } from './branches/coverage.js';
import type { SearchOptions, WorldTotals } from './search.js';
import type { World } from './worlds.js';

// The built module is needed, because it starts the built worker.
const { Search }: typeof import('./search.js') = await import(pathToFileURL('dist/jepsen-lite/search/search.js').href);
const COMMAND = ['dist/jepsen-lite/main.js', 'search'];

function world(name: string, body: string): World {
  const code = `export async function runSeed(seed) { ${body}; return { operations: 10, anomalies: [] }; }`;
  return { name, url: `data:text/javascript,${encodeURIComponent(code)}` };
}

async function search(
  worlds: World[],
  options: Partial<SearchOptions>,
): Promise<{ found: string[]; totals: readonly WorldTotals[] }> {
  const found: string[] = [];
  const onAnomalies = (_: World, seed: number, [first]: readonly string[]) =>
    found.push(`${seed} ${first?.split('\n')[0]}`);
  const running = new Search({ worlds, first: 1, seeds: 1, jobs: 1, durationMs: Infinity, onAnomalies, ...options });
  await running.run();
  return { found, totals: running.totals };
}

describe('a search', { timeout: 60_000 }, () => {
  it('continues after every kind of failure, in a new process', async () => {
    const body = `
      if (globalThis.isDirty) throw new Error('reused');
      globalThis.isDirty = true;
      if (seed === 1) return { operations: 1, anomalies: ['wrong answer'] };
      if (seed === 2) throw new Error('thrown');
      if (seed === 3) Promise.reject(new Error('rejected'));
      if (seed === 4) process.exit(9);
      if (seed === 5) await new Promise(() => {});
      while (seed === 6);`;
    const { found, totals } = await search([world('bad', body)], { seeds: 7, seedCpuMsMax: 900 });
    expect(found).toEqual([
      '1 wrong answer',
      '2 uncaught error: Error: thrown',
      '3 uncaught error: Error: rejected',
      '4 crash: the process exited (9)',
      '5 deadlock: the seed waits, and nothing is left to run',
      '6 stuck: not finished after 0.9 s of CPU time: probably an endless loop',
    ]);
    expect(totals).toMatchObject([{ seeds: 7, failed: 6, operations: 21 }]);
  });

  it('shares CPU time equally, and ends without an anomaly if a worker is interrupted', async () => {
    const costing = (seconds: number): World =>
      world(
        String(seconds),
        `const user = (globalThis.used = (globalThis.used ?? 0) + ${seconds}e6);
        process.cpuUsage = () => ({ user, system: 0 });
        if (user > 24e6) process.kill(process.pid, 'SIGINT')`,
      );
    const { found, totals } = await search([costing(1), costing(4)], { seeds: 100 });
    expect(totals).toMatchObject([
      { seeds: 12, cpuMs: 12_000 },
      { seeds: 3, cpuMs: 12_000 },
    ]);
    expect(found).toEqual([]);
  });

  it('runs each seed once with several jobs, and none after its time', async () => {
    const worlds = [world('bits', 'return { operations: 2 ** seed, anomalies: [] }')];
    expect((await search(worlds, { seeds: 5, jobs: 2 })).totals).toMatchObject([{ operations: 0b111110 }]);
    expect((await search(worlds, { durationMs: 0 })).totals).toMatchObject([{ seeds: 0 }]);
  });

  it('fails if a world cannot be loaded', async () => {
    await expect(search([world('broken', '(')], {})).rejects.toThrow('cannot load the world broken');
  });

  it('reports unreached branches and marks by source line, also of a file that was never loaded', async () => {
    const root = realpathSync(mkdtempSync(join(tmpdir(), 'search-')));
    onTestFinished(() => rmSync(root, { recursive: true }));
    const source =
      'type N = number;\n\nexport function f(x: N) {\n  if (x < 2) return;\n  // Rare branch: two\n  f(0);\n}';
    const { code, map } = transformSync('a.ts', source, { sourcemap: true });
    for (const folder of ['src/auth', 'src/mvcc']) {
      for (const path of [folder, `dist/${folder}`]) mkdirSync(join(root, path), { recursive: true });
      writeFileSync(join(root, folder, 'a.ts'), source);
      writeFileSync(join(root, 'dist', folder, 'a.js'), `${code}//# sourceMappingURL=a.js.map`);
      writeFileSync(join(root, 'dist', folder, 'a.js.map'), JSON.stringify(map));
    }
    const url = pathToFileURL(`${root}/`);
    const coverage = new Coverage(url);
    const calling = (folder: string): World => world(folder, `(await import('${url}dist/src/${folder}/a.js')).f(seed)`);
    await search([calling('mvcc')], { coverage });
    expect(coverage.unreached()).toEqual([
      'src/mvcc/a.ts:4: never false: if (x < 2) return;',
      'src/auth/a.ts:3: never called: export function f(x: N) {',
      'src/auth/a.ts:4: never true: if (x < 2) return;',
      'src/auth/a.ts:4: never false: if (x < 2) return;',
    ]);
    expect(coverage.summary()).toMatch(/mvcc\W+1\/2\W+50.0%.*auth\W+0\/2.*a.ts:6: two\W+NOT REACHED/s);
    expect(coverage.hasUnreachedMarks).toBe(true);
    await search([calling('mvcc'), calling('auth')], { coverage, first: 2 });
    expect([coverage.unreached(), coverage.hasUnreachedMarks]).toEqual([[], false]);
  });
});

describe('jepsen-lite search', { timeout: 60_000 }, () => {
  it('ends with its report on SIGTERM', async () => {
    const child = spawn(process.execPath, [...COMMAND, '--worlds', 'faults', '--first', '1', '--jobs', '1']);
    let out = '';
    child.stdout
      .once('data', () => child.kill('SIGTERM'))
      .on('data', (data) => {
        out += data;
      });
    // The worker shares the pipes, so they close only once it has ended too.
    expect(await once(child, 'close')).toEqual([0, null]);
    expect(out).toMatch(/from seed 1 .*operations per CPU minute.*faults/s);
  });

  it('refuses an unknown world', () => {
    const { status, stderr } = spawnSync(process.execPath, [...COMMAND, '--worlds', 'moon'], { encoding: 'utf8' });
    expect(status).toBe(2);
    expect(stderr).toMatch(/there is no world "moon": choose from .*faults/);
  });
});
