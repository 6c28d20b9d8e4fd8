import { mkdtempDisposableSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, expect, test, vi } from 'vitest';
import { KeyValue } from '../../../../proto/gen/kv.js';
import { errors } from '../../../../src/errors.js';
import type { Context } from '../../context.js';
import { Exit, ExitError } from '../../exit.js';
import { exportKeys } from './export.js';

const interruption = vi.hoisted(() => ({ controller: new AbortController() }));
vi.mock('../../process/signals.js', () => ({ untilInterrupted: () => interruption.controller.signal }));

afterEach(() => {
  interruption.controller = new AbortController();
  vi.restoreAllMocks();
});

/** Exports over an existing file from a store whose revision rises with each count. `onRead` gets each later read's revision. */
async function exportOver(onRead: (revision: number) => void): Promise<{ error: unknown; files: string[] }> {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'hexkeep-export-'));
  const path = join(folder.path, 'keys.jsonl');
  writeFileSync(path, 'good');
  vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  let latest = 0;
  const ask = async (_: unknown, { countOnly, revision }: { countOnly?: boolean; revision: number }) => {
    if (countOnly === true) return { header: { revision: ++latest }, count: 1 };
    onRead(revision);
    return { kvs: [{ ...KeyValue.empty(), key: Buffer.from('a'), value: Buffer.from(`at ${revision}`) }] };
  };
  const context = { ask, global: { writeOut: 'simple' }, options: () => ({ rev: 0 }) };
  const error = await exportKeys(context as unknown as Context, ['a', path]).catch((thrown: unknown) => thrown);
  return { error, files: readdirSync(folder.path).map((name) => readFileSync(join(folder.path, name), 'utf8')) };
}

const compactedBelow =
  (first: number) =>
  (revision: number): void => {
    if (revision < first) throw new ExitError(Exit.error, 'compacted', { cause: errors.compacted() });
  };

test('an export that a compaction overtakes begins again', async () => {
  expect((await exportOver(compactedBelow(3))).files).toEqual([
    '{"type":"export","format":1,"prefix":"a","revision":3}\n' +
      '{"key":"a","value":"at 3","create_revision":0,"mod_revision":0}\n{"type":"end","keys":1}\n',
  ]);
});

test('it fails after the third compaction, and keeps the existing file', async () => {
  expect(await exportOver(compactedBelow(4))).toMatchObject({ error: { exit: Exit.error }, files: ['good'] });
});

test('an interrupted export keeps the existing file', async () => {
  const outcome = await exportOver(() => interruption.controller.abort());
  expect(outcome).toMatchObject({ error: { exit: Exit.interrupted }, files: ['good'] });
});
