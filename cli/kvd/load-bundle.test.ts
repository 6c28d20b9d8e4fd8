import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  chownSync,
  copyFileSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { describe, expect, it, onTestFinished } from 'vitest';
import { removeFolder, temporaryFolder } from '../../test/support/harness/cleanup.js';
import { ROOT } from '../../test/support/harness/paths.js';
import { loadBundle } from './load-bundle.js';

const BUILT = join(ROOT, 'dist', 'cli', 'kvd');
const sourceOf = (value: number): string => `(function (exports) { exports.value = ${value}; })`;

function newBundle(): string {
  const folder = temporaryFolder('bundle');
  onTestFinished(() => removeFolder(folder));
  const file = join(folder, 'bundle.js');
  writeFileSync(file, sourceOf(1), { mode: 0o644 });
  return file;
}

const cachesOf = (file: string): string[] =>
  readdirSync(dirname(file)).flatMap((name) => (name.endsWith('.cache') ? join(dirname(file), name) : []));

/** Runs `script` in a new process, where `bundle` is the loaded file. Returns whether it was cached. */
function isCachedIn(file: string, nodeOptions: readonly string[], script = ''): boolean {
  const module = pathToFileURL(join(BUILT, 'load-bundle.js')).href;
  const code = `import('${module}').then(({ loadBundle }) => {
    const bundle = loadBundle(process.argv[1]);
    ${script};
    process.stdout.write(String(bundle.isCached));
  })`;
  return JSON.parse(execFileSync(process.execPath, [...nodeOptions, '-e', code, file], { env: {}, encoding: 'utf8' }));
}

describe.each(['the build', 'a member'])('a cache that %s has written', (writer) => {
  function cached(): { file: string; cache: string } {
    const file = newBundle();
    const first = loadBundle(file);
    expect(first).toMatchObject({ exports: { value: 1 }, isCached: false });
    if (writer === 'the build') first.writeCache();
    expect(loadBundle(file)).toMatchObject({ exports: { value: 1 }, isCached: true });
    expect(cachesOf(file)).toHaveLength(1);
    return { file, cache: cachesOf(file)[0] as string };
  }

  it('is not used for another source of the same length', () => {
    const { file } = cached();
    writeFileSync(file, sourceOf(2));
    expect(loadBundle(file)).toMatchObject({ exports: { value: 2 }, isCached: false });
    expect(loadBundle(file)).toMatchObject({ exports: { value: 2 }, isCached: true });
  });

  it.each<[string, (bytes: Buffer) => Uint8Array]>([
    ['damaged', (bytes) => bytes.map((byte, at) => (at === 100 ? ~byte : byte))],
    ['truncated', (bytes) => bytes.subarray(0, 100)],
    ['empty', () => Buffer.alloc(0)],
  ])('is replaced if it is %s', (_, damage) => {
    const { file, cache } = cached();
    writeFileSync(cache, damage(readFileSync(cache)));
    expect(loadBundle(file)).toMatchObject({ exports: { value: 1 }, isCached: false });
    expect(loadBundle(file)).toMatchObject({ exports: { value: 1 }, isCached: true });
  });

  it.each([0, 0o077])('is readable by all and writable only by its owner (umask %i)', (umask) => {
    const before = process.umask(umask);
    onTestFinished(() => void process.umask(before));
    expect(statSync(cached().cache).mode & 0o777).toBe(0o644);
  });

  it.each([0o664, 0o646])('is not used if more users may write it than the bundle (mode %i)', (mode) => {
    const { file, cache } = cached();
    chmodSync(cache, mode);
    expect(loadBundle(file).isCached).toBe(false);
  });

  it.runIf(process.geteuid?.() === 0)(
    "is used only if it belongs to the member's user or to the bundle's owner",
    () => {
      const { file, cache } = cached();
      chownSync(file, 1234, 1234);
      expect(loadBundle(file).isCached).toBe(true);
      chownSync(cache, 1234, 1234);
      expect(loadBundle(file).isCached).toBe(true);
      chownSync(cache, 4321, 4321);
      expect(loadBundle(file).isCached).toBe(false);
    },
  );
});

it('runs the bundle if no cache can be written', () => {
  const file = newBundle();
  mkdirSync(`${file}.cache`);
  for (let start = 0; start < 2; start++)
    expect(loadBundle(file)).toMatchObject({ exports: { value: 1 }, isCached: false });
});

it('does not write through a symbolic link', () => {
  const file = newBundle();
  const other = join(dirname(file), 'other');
  writeFileSync(other, 'kept');
  symlinkSync(other, `${file}.cache`);
  loadBundle(file);
  expect(readFileSync(other, 'utf8')).toBe('kept');
});

it("members with other V8 flags share one cache, and leave the build's in use", () => {
  const file = newBundle();
  isCachedIn(file, [], 'bundle.writeCache()');
  const starts = [['--no-opt'], ['--no-opt'], [], ['--max-lazy'], ['--max-lazy'], []];
  expect(starts.map((options) => isCachedIn(file, options))).toEqual([false, true, true, false, true, true]);
  expect(cachesOf(file)).toHaveLength(2);
});

it("the build's cache is not replaced after a change of V8's flags", () => {
  const file = newBundle();
  isCachedIn(file, [], "bundle.writeCache(); require('v8').setFlagsFromString('--no-opt'); bundle.writeCache()");
  expect(isCachedIn(file, [])).toBe(true);
});

it("V8 accepts the built server's cache, which has the code of a running member", () => {
  const file = newBundle();
  for (const name of readdirSync(BUILT).filter((each) => /^bundle\.js(\.v.*\.cache)?$/.test(each)))
    copyFileSync(join(BUILT, name), join(dirname(file), name));
  symlinkSync(join(ROOT, 'node_modules'), join(dirname(file), 'node_modules'));
  expect(isCachedIn(file, [])).toBe(true);
  const trained = cachesOf(file).find((path) => path.includes(process.version)) as string;
  const trainedBytes = statSync(trained).size;
  rmSync(trained);
  expect(isCachedIn(file, [])).toBe(false);
  expect(trainedBytes).toBeGreaterThan(1.3 * statSync(`${file}.cache`).size);
});
