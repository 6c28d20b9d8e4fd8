import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { declaredLimits } from '../../src/limits.js';
import { FIXED_CONSTANTS } from './fixed-constants.js';
import { limitsCopiedIn, thresholdsIn } from './thresholds.js';

const sources = readdirSync('src', { recursive: true, encoding: 'utf8' })
  .filter((path) => path.endsWith('.ts') && !/\.test\.ts$|\/testing\/|^(client|remote-cluster)\//.test(path))
  .map((path) => ({ path, text: readFileSync(`src/${path}`, 'utf8') }));
const server = sources.filter(({ path }) => !/^(limits\.ts|constants\/)/.test(path));
const varied = Object.entries(declaredLimits).flatMap(([name, limit]) =>
  limit.scope === 'fixed' ? [] : [{ name, ...limit }],
);

describe('a threshold of the server', () => {
  const found = server.flatMap(({ path, text }) => thresholdsIn(text).map((name) => `${path} ${name};`));
  const exempt = Object.values(FIXED_CONSTANTS)
    .flat()
    .flatMap((entry) => {
      const [path = '', ...names] = entry.split(' ');
      return names.length === 0 ? [path] : names.map((name) => `${path} ${name};`);
    });

  it('is declared in src/constants/, or has a reason in fixed-constants.ts', () => {
    expect(found.filter((one) => !exempt.some((prefix) => one.startsWith(prefix)))).toEqual([]);
  });

  it('leaves fixed-constants.ts when it is removed', () => {
    expect(exempt.filter((prefix) => !found.some((one) => one.startsWith(prefix)))).toEqual([]);
  });

  it('is recognized by its name', () => {
    const text = 'const PAGE_KEYS = 10;\nexport const HELD_MAX = MiB;\nconst HEAD_BYTES = 4;\nconst RETRY_MS = 5;';
    expect(thresholdsIn(text)).toEqual(['PAGE_KEYS', 'HELD_MAX']);
  });
});

describe('a limit', () => {
  it('is declared once', () => {
    const names = sources.flatMap(({ text }) => text.match(/\b\w+(?=: (local|shared|fixed)\()/g) ?? []);
    expect(names.filter((name, i) => names.indexOf(name) !== i)).toEqual([]);
  });

  it('has a range of whole numbers, if it has one', () => {
    expect(varied.filter(({ range }) => !range.every(Number.isInteger) || range[0] < 0 || range[0] > range[1])).toEqual(
      [],
    );
  });

  it('is used by the server if it has a range', () => {
    const code = server.map(({ text }) => text).join();
    expect(varied.map(({ name }) => name).filter((name) => !code.includes(name))).toEqual([]);
  });

  it('is not copied while a module loads if it has a range', () => {
    expect(limitsCopiedIn('const A = { b: 2 * limits.a };\nconst f = (n = limits.b) => limits.c;')).toEqual(['a']);
    const copied = new Set(server.flatMap(({ text }) => limitsCopiedIn(text)));
    expect(varied.filter(({ name }) => copied.has(name))).toEqual([]);
  });

  it('is read from a field, and not from a hash table', () => {
    const script =
      "import('./dist/src/limits.js').then(({ limits }) => console.log(String(%HasFastProperties(limits))))";
    expect(execFileSync(process.execPath, ['--allow-natives-syntax', '-e', script], { encoding: 'utf8' })).toBe(
      'true\n',
    );
  });
});
