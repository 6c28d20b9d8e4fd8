import { readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { EventType, KeyValue } from '../../../../proto/gen/kv.js';
import type { LostChanges } from '../../../../src/remote-cluster/rejoin.js';
import { removeFolder, temporaryFolder } from '../../../../test/support/harness/cleanup.js';
import { saveLostWrites } from './lost-writes-file.js';

async function* changes(value: string, failure?: Error): AsyncGenerator<LostChanges> {
  const kv = { ...KeyValue.empty(), key: Buffer.from('a'), modRevision: 5 };
  yield { events: [{ type: EventType.DELETE, kv }], isCompacted: true };
  if (failure !== undefined) throw failure;
  const put = { ...kv, value: Buffer.from(value), createRevision: 6, modRevision: 6, version: 1 };
  yield { events: [{ type: EventType.PUT, kv: put }], isCompacted: false };
}

it('writes a complete file or none, accepts a repetition, and never overwrites', async () => {
  const folder = temporaryFolder('lost-writes');
  onTestFinished(() => removeFolder(folder));
  const path = join(folder, 'lost');
  await expect(saveLostWrites(path, changes('x', new Error('cut off')))).rejects.toThrow('cut off');
  expect(readdirSync(folder)).toEqual([]);
  expect(await saveLostWrites(path, changes('x'))).toBe(2);
  expect(await saveLostWrites(path, changes('x'))).toBe(2);
  await expect(saveLostWrites(path, changes('y'))).rejects.toThrow('name a new file');
  const key = Buffer.alloc(32, 1);
  await expect(saveLostWrites(path, changes('x'), key)).rejects.toThrow('name a new file');
  const sealed = `${path}.sealed`;
  for (const _ of ['first', 'repeated']) expect(await saveLostWrites(sealed, changes('x'), key)).toBe(2);
  await expect(saveLostWrites(sealed, changes('x'))).rejects.toThrow('name a new file');
  rmSync(sealed);
  expect(readFileSync(path, 'utf8').split('\n')).toEqual([
    '{"revision":5,"type":"delete","key":"a","compacted":true}',
    '{"revision":6,"type":"put","key":"a","value":"x","create_revision":6,"version":1,"resume":7}',
    '',
  ]);
  expect(statSync(path).mode & 0o777).toBe(0o600);
  expect(readdirSync(folder)).toEqual(['lost']);
});
