import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { removeFolder, temporaryFolder } from '../../test/support/harness/cleanup.js';
import { ROOT } from '../../test/support/harness/paths.js';
import { loadBundle } from './load-bundle.js';

const sourceOf = (value: number): string => `(function (exports) { exports.value = ${value}; })`;

function cached(): { file: string; cache: string } {
  const folder = temporaryFolder('bundle');
  onTestFinished(() => removeFolder(folder));
  const file = join(folder, 'bundle.js');
  writeFileSync(file, sourceOf(1));
  const first = loadBundle(file);
  expect(first).toMatchObject({ exports: { value: 1 }, isCached: false });
  first.writeCache();
  expect(loadBundle(file)).toMatchObject({ exports: { value: 1 }, isCached: true });
  return { file, cache: join(folder, readdirSync(folder).find((name) => name.endsWith('.cache')) as string) };
}

it('ignores the cache of another source of the same length', () => {
  const { file } = cached();
  writeFileSync(file, sourceOf(2));
  expect(loadBundle(file)).toMatchObject({ exports: { value: 2 }, isCached: false });
});

it('ignores a damaged, truncated or empty cache', () => {
  const { file, cache } = cached();
  const bytes = readFileSync(cache);
  for (const damaged of [bytes.map((byte, at) => (at === 100 ? ~byte : byte)), bytes.subarray(0, 100), '']) {
    writeFileSync(cache, damaged);
    expect(loadBundle(file)).toMatchObject({ exports: { value: 1 }, isCached: false });
  }
});

it('V8 accepts the cache of the built server', () => {
  const script = "import('./main.js').then(({ bundle }) => process.stdout.write(String(bundle.isCached)))";
  const options = { cwd: join(ROOT, 'dist', 'cli', 'kvd'), env: {}, encoding: 'utf8' } as const;
  expect(execFileSync(process.execPath, ['-e', script], options)).toBe('true');
});
