import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { FAULT_KINDS } from '../nemesis/generate.js';
import { projectFolder } from '../real/project.js';
import { ALL_WORKLOADS } from '../workloads/index.js';
import { MUTANTS } from './list/index.js';
import { argumentsOf, keptArguments, mutantsNamed } from './run.js';
import { LAYERS, MutantError } from './types.js';

const project = projectFolder();
const source = (file: string): string => readFileSync(join(project, file), 'utf8');

describe('the list of planted bugs', () => {
  it('has at least 28 uniquely named bugs and covers every layer', () => {
    expect(MUTANTS.length).toBeGreaterThanOrEqual(28);
    expect(new Set(MUTANTS.map((m) => m.name)).size).toBe(MUTANTS.length);
    expect(new Set(MUTANTS.map((m) => m.layer))).toEqual(new Set(LAYERS));
    for (const { name, what } of MUTANTS) {
      expect(name).toMatch(/^[a-z]+(-[a-z]+)+$/);
      expect(what).toMatch(/^[A-Z].*\.$/);
    }
  });

  it('names only workloads and faults that exist', () => {
    const workloads = new Set(ALL_WORKLOADS.map((w) => w.name));
    const faults = new Set<string>(FAULT_KINDS);
    for (const { hint } of MUTANTS) {
      for (const name of hint?.workloads ?? []) expect(workloads).toContain(name);
      for (const kind of hint?.faults ?? []) expect(faults).toContain(kind);
    }
  });

  it.each(MUTANTS.map((m) => [m.name, m] as const))(
    '%s patches text that occurs exactly once in the source',
    (_, mutant) => {
      expect(mutant.patches.length).toBeGreaterThan(0);
      for (const { file, find, replace } of mutant.patches) {
        expect(file).toMatch(/^src\/[\w/-]+\.ts$/);
        const parts = source(file).split(find);
        expect(parts.length, `${file}: ${find}`).toBe(2);
        expect(replace).not.toBe(find);
        // The replacement text must not already be in the shipped file.
        const isNew = replace.trim() !== '' && !find.includes(replace);
        if (isNew) expect(source(file)).not.toContain(replace);
      }
    },
  );

  it('has no hooks or environment switches in the source', () => {
    for (const path of readdirSync(join(project, 'src'), { recursive: true, encoding: 'utf8' })) {
      if (!path.endsWith('.ts') || path.endsWith('.test.ts')) continue;
      // These uses are not switches: they concern libuv's pool size, an option of the AWS SDK, gRPC's proxy settings
      // and the variables of `Client.fromEnv`.
      const text = source(join('src', path))
        .replaceAll("process.env['UV_THREADPOOL_SIZE']", '')
        .replace("process.env['AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED'] ??=", '')
        .replace('env: Environment = process.env', '');
      expect(text, path).not.toMatch(/mutant|process\.env/i);
    }
  });
});

describe('searching for a failing seed', () => {
  it('builds the simulator arguments from the hint', () => {
    const hint = { workloads: ['register', 'set'], faults: ['crash', 'reset'] as const };
    const words = argumentsOf({ first: 3, seeds: 7, hint }).join(' ');
    const rest = '--features none --workloads register,set --faults crash,reset --partitions 1';
    expect(words).toBe(`sim --first 3 --seeds 7 --stop --json --jobs 1 ${rest}`);
    expect(argumentsOf({ first: 1, seeds: 2, hint: { world: 'core' } }).slice(-2)).toEqual(['--world', 'core']);
    expect(argumentsOf({ first: 1, seeds: 2, hint: { partitions: 4 } }).join(' ')).toMatch(/ --partitions 4$/);
    expect(argumentsOf({ first: 1, seeds: 2, hint: { ...hint, allFaults: true } })).toContain('--all-faults');
    expect(argumentsOf({ first: 1, seeds: 2, hint: { partitions: 2, grows: true } }).at(-1)).toBe('--grows');
  });

  it('rejects an unknown mutant name', () => {
    expect(() => mutantsNamed(['none'])).toThrow(MutantError);
    expect(mutantsNamed(['noop-missing', 'vote-ignores-log']).map((m) => m.name)).toEqual([
      'vote-ignores-log',
      'noop-missing',
    ]);
  });
});

describe('saved schedules', () => {
  it('replay as a plan, or as a seed of a world', () => {
    const [plan, core] = [{ path: '/a.json', was: '', mutant: 'a', plan: {} }, { world: 'core', seed: 7 } as const];
    expect(keptArguments(plan).join(' ')).toBe('replay --plan /a.json --no-shrink --no-steps');
    expect(keptArguments({ ...plan, ...core }).join(' ')).toBe('sim --world core --first 7 --seeds 1');
  });
});
