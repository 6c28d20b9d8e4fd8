import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { PartFile } from './part-file.js';

it('saves the whole file of the later of two overlapping writers, and fails the earlier', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'hexkeep-part-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const path = join(folder, 'snapshot.db');
  const first = await PartFile.create(path);
  await first.append(Buffer.from('the first '));
  const second = await PartFile.create(path);
  await second.append(Buffer.from('second'));
  await first.append(Buffer.from('snapshot'));
  await expect(first.complete()).rejects.toThrow('another command is writing');
  await first.close();
  await second.complete();
  await second.close();
  expect([readdirSync(folder), readFileSync(path, 'utf8')]).toEqual([['snapshot.db'], 'second']);
});
