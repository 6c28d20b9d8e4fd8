// `kvctl snapshot save --data-dir` on real directories.

import { spawnSync } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { KeyValue } from '../../proto/gen/kv.js';
import { SnapshotBlock, SnapshotChange, SnapshotHead } from '../../proto/gen/snapshot.js';
import { encodeSnapshot } from '../../src/backup/snapshot-file.js';
import { RealDisk } from '../../src/disk/real-disk.js';
import { LockedDirectory } from '../../src/storage/locked-directory.js';

const ROOT = join(import.meta.dirname, '../..');
const KVCTL = join(ROOT, JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')).bin.kvctl);

async function* blocks(): AsyncGenerator<SnapshotBlock> {
  const kv = { ...KeyValue.empty(), key: Buffer.from('k'), createRevision: 2, modRevision: 2, version: 1 };
  yield {
    ...SnapshotBlock.empty(),
    head: { ...SnapshotHead.empty(), revision: 2, compactRevision: -1, partitions: 2 },
  };
  yield { ...SnapshotBlock.empty(), events: [{ ...SnapshotChange.empty(), kv }] };
}

const filesIn = (folder: string): string[] =>
  readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .map((name) => join(folder, name))
    .filter((path) => statSync(path).isFile())
    .map((path) => `${path} ${createHash('sha1').update(readFileSync(path)).digest('hex')}`);

it('saves an encrypted member with a WAL directory without changing it', { timeout: 120_000 }, async () => {
  const cwd = mkdtempSync(join(tmpdir(), 'hexkeep-offline-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const snapshot = (line: string): string => {
    const { status, stdout, stderr } = spawnSync(process.execPath, [KVCTL, 'snapshot', ...line.split(' ')], { cwd });
    return `${status} ${stdout}${stderr}`;
  };
  const pieces: Uint8Array[] = [];
  for await (const piece of encodeSnapshot(blocks())) pieces.push(piece);
  writeFileSync(join(cwd, 'first'), Buffer.concat(pieces));
  writeFileSync(join(cwd, 'key'), randomBytes(32).toString('hex'), { mode: 0o600 });
  const member = '--data-dir=m/data --wal-dir=m/wal --data-encryption-key-file=key';
  expect(snapshot(`restore first --bump-revision=0 ${member}`)).toMatch(/^0 /);
  const before = filesIn(join(cwd, 'm'));
  expect(snapshot(`save second ${member}`)).toMatch(
    /^0 .*partition 2: from m\/data; may lose writes after revision 2/s,
  );
  expect(snapshot('restore second --data-dir=other --wal-dir=other/wal --encryption-key-file=key')).toMatch(
    /^0 .*revision 2, keys 1/,
  );
  expect(snapshot(`save third ${member} --data-dir=other --wal-dir=other/wal`)).toMatch(/^1 .*different clusters/);
  expect(filesIn(join(cwd, 'm'))).toEqual(before);
  const running = await LockedDirectory.lock({ dataDir: join(cwd, 'other') }, new RealDisk());
  const refused = snapshot('save third --data-dir=other');
  await running.release();
  expect(refused).toMatch(/^1 .*is in use: stop the member/);
  expect(readdirSync(cwd).sort()).toEqual(['.hexkeep-restores', 'first', 'key', 'm', 'other', 'second']);
});
