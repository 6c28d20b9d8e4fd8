// No file that a procedure makes of an encrypted member has its values, unless the operator asks for plaintext.
// Needs: etcdctl

import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { expect, it, onTestFinished } from 'vitest';
import { keyNameOf } from '../../src/backup/copy-key.js';
import { removeFolder, temporaryFolder } from '../support/harness/cleanup.js';
import { Cluster } from '../support/harness/cluster.js';
import type { Member } from '../support/harness/member.js';
import { ETCDCTL_PROGRAM, ROOT } from '../support/harness/paths.js';
import { cleanEnvironment, requireProgram } from '../support/harness/programs.js';
import { INHERITED_OPTIONS } from '../support/harness/short-runs.js';
import { until } from '../support/harness/wait.js';

/** Random, so that no compression hides it. The list of a rejoin may have it in base64. */
const SECRET = `s${randomBytes(24).toString('base64url')}`;
const FORMS = [SECRET, Buffer.from(SECRET).toString('base64')];
const [KEY, OTHER_KEY] = [randomBytes(32), randomBytes(32)];
const NAME = keyNameOf(KEY);
const WITH_KEY = '--encryption-key-file=key';
const WAIT_MS = 120_000;

function site() {
  const folder = temporaryFolder('copies');
  onTestFinished(() => removeFolder(folder));
  writeFileSync(join(folder, 'key'), KEY.toString('hex'), { mode: 0o600 });
  writeFileSync(join(folder, 'other-key'), OTHER_KEY.toString('hex'), { mode: 0o600 });
  mkdirSync(join(folder, 'tmp'));
  const searched = [folder];
  const hasSecret = (path: string): boolean => {
    const data = path.endsWith('.tgz') ? gunzipSync(readFileSync(path)) : readFileSync(path);
    return FORMS.some((form) => data.includes(form));
  };
  /** The names of all files that have the secret. A running member may remove a file meanwhile. */
  const leaks = (): string[] =>
    searched
      .flatMap((root) => readdirSync(root, { recursive: true, withFileTypes: true }))
      .filter((entry) => {
        try {
          return entry.isFile() && hasSecret(join(entry.parentPath, entry.name));
        } catch (error) {
          if ((error as NodeJS.ErrnoException).code === 'ENOENT') return false;
          throw error;
        }
      })
      .map(({ name }) => name);
  /** Returns the exit code, followed by the output. */
  const run = (program: string, args: readonly string[]): string => {
    const env = { ...cleanEnvironment(), TMPDIR: join(folder, 'tmp') };
    const { status, stdout, stderr } = spawnSync(program, args, { cwd: folder, env, timeout: WAIT_MS });
    return `${status} ${stdout}${stderr}`;
  };
  const kvctl = (line: string): string =>
    run(process.execPath, [...INHERITED_OPTIONS, join(ROOT, 'dist/cli/kvctl.js'), ...line.split(' ')]);
  /** The command must succeed, and leave no plaintext anywhere. */
  const sealed = (line: string): string => {
    const output = kvctl(line);
    expect(output, line).toMatch(/^0 /);
    expect(leaks(), line).toEqual([]);
    return output;
  };
  /** The command must write plaintext to `path`, which is then removed. */
  const plain = (line: string, path: string): void => {
    expect(kvctl(line), line).toMatch(/^0 /);
    expect(leaks(), line).not.toEqual([]);
    rmSync(join(folder, path), { recursive: true });
  };
  const start = async (flags: readonly string[], size = 1) => {
    const cluster = await Cluster.create({ kind: 'hexkeep', size, flags });
    onTestFinished(() => cluster.close());
    searched.push(cluster.folder);
    await cluster.startAll(WAIT_MS);
    const member = cluster.members[0] as Member;
    return { cluster, member, at: `--endpoints=${member.endpoint} --dial-timeout=60s --command-timeout=60s` };
  };
  return { folder, keyFlag: `--encryption-key-file=${join(folder, 'key')}`, leaks, run, kvctl, sealed, plain, start };
}

it('backups, snapshots, restores, rescues and the bundle', async () => {
  requireProgram('etcdctl');
  const { folder, keyFlag, leaks, run, kvctl, sealed, plain, start } = site();
  const { cluster, member, at } = await start([keyFlag, `--backup-target=${join(folder, 'backup')}`]);
  sealed(`put cards/ada ${SECRET} ${at}`);

  expect(sealed(`snapshot save a.db ${at}`)).toContain(`is encrypted with the key ${NAME}`);
  expect(run(ETCDCTL_PROGRAM, `snapshot save stock.db ${at}`.split(' '))).toMatch(/^0 /);
  await until('the warning', () => member.log.includes('snapshots of this member are encrypted'), WAIT_MS);
  expect(kvctl('snapshot status stock.db')).toMatch(new RegExp(`^1 .*encrypted with the key ${NAME}`));
  expect(sealed(`snapshot restore stock.db --data-dir=a ${WITH_KEY}`)).toMatch(new RegExp(`keys 1.*${NAME}`, 's'));
  sealed(`snapshot save b.db --encryption-key-file=other-key ${at}`);
  expect(sealed('snapshot status b.db --encryption-key-file=other-key')).toContain(keyNameOf(OTHER_KEY));
  plain(`snapshot save c.db --plaintext ${at}`, 'c.db');
  plain(`snapshot restore a.db --data-dir=c ${WITH_KEY} --plaintext`, 'c');
  plain(`snapshot export a.db c.db ${WITH_KEY} --plaintext`, 'c.db');
  for (const line of [
    `snapshot export a.db c.db ${WITH_KEY}`,
    `snapshot save c.db --accept-data-loss ${at}`,
    `backup run outside ${at}`,
  ]) {
    expect([kvctl(line), leaks()]).toEqual([expect.stringMatching(/^1 .*pass --plaintext/s), []]);
  }
  expect(kvctl(`doctor --bundle=bundle.tgz ${at}`)).toContain(`The backup is encrypted with the key ${NAME}`);

  await member.stop();
  expect(sealed('backup list backup')).toContain(`encryption  key ${NAME}`);
  expect(sealed(`backup verify backup ${WITH_KEY}`)).toContain(NAME);
  expect(sealed(`backup restore backup --data-dir=b ${WITH_KEY}`)).toContain('keys 1');
  // The members' key alone is enough, whichever flag gives it.
  expect(sealed('backup restore backup --data-dir=e --data-encryption-key-file=key')).toContain('keys 1');
  expect(sealed('snapshot restore a.db --data-dir=f --data-encryption-key-file=key')).toContain('keys 1');
  const rescue = `--data-dir=${member.options.dataDir} --data-encryption-key-file=key`;
  expect(sealed(`snapshot save rescue.db ${rescue}`)).toContain(`is encrypted with the key ${NAME}`);
  plain(`snapshot save c.db ${rescue} --plaintext`, 'c.db');

  member.addedFlags.push('--snapshot-format=etcd');
  await cluster.startAll(WAIT_MS);
  sealed(`snapshot save etcd.db ${at}`);
  expect(sealed(`snapshot restore etcd.db --data-dir=d ${WITH_KEY}`)).toContain('keys 1');
  await member.stop();
  member.addedFlags.push('--plaintext-copies');
  await cluster.startAll(WAIT_MS);
  plain(`snapshot save c.db ${at}`, 'c.db');
});

it('a member that has been decrypted says how to continue its backup', async () => {
  const { folder, keyFlag, kvctl, sealed, start } = site();
  const { cluster, member, at } = await start([]);
  const backup = `--backup-target=${join(folder, 'backup')}`;
  const restart = async (...flags: string[]): Promise<void> => {
    await member.kill();
    member.addedFlags.splice(0, Number.POSITIVE_INFINITY, ...flags);
    await cluster.startAll(WAIT_MS);
  };
  await restart(keyFlag, backup);
  sealed(`put first 1 ${at}`);
  await member.stop();
  // Another member writes the backup, or this start is too short for it.
  await restart(keyFlag, '--encryption-off');
  await restart(backup);
  await until('the remedy', () => member.log.includes('cannot continue the backup without its key'), WAIT_MS);
  await restart(backup, '--plaintext-copies');
  sealed(`put second 2 ${at}`);
  const hasPlaintext = (): boolean => kvctl('backup list backup').includes(`key ${NAME}, then plaintext`);
  await until('the plaintext part', hasPlaintext, WAIT_MS);
  await member.stop();
  expect(sealed(`backup restore backup --data-dir=a ${WITH_KEY}`)).toContain('keys 2');
});

it('a standby, and the files of a rejoin', async () => {
  const { keyFlag, leaks, kvctl, sealed, start } = site();
  const source = await start([keyFlag]);
  sealed(`put cards/ada ${SECRET} ${source.at}`);
  const standby = await start([`--standby-of=http://${source.member.endpoint}`]);
  await until('the refusal', () => standby.member.log.includes('would store it as plaintext'), WAIT_MS);
  await standby.member.stop();
  expect(leaks()).toEqual([]);
  standby.member.addedFlags.push(keyFlag);
  await standby.cluster.startAll(WAIT_MS);
  await until('the first load', () => standby.member.log.includes('the first load is complete'), WAIT_MS);
  expect(sealed(`get cards/ada ${standby.at}`)).toContain(SECRET);

  await standby.member.stop();
  sealed(`put cards/lost ${SECRET} ${source.at}`);
  await source.member.stop();
  await standby.cluster.startAll(WAIT_MS);
  sealed(`standby promote --force ${standby.at}`);
  await source.cluster.startAll(WAIT_MS);
  const rejoin = `standby rejoin lost.jsonl --source=http://${standby.member.endpoint} ${source.at}`;
  expect([kvctl(rejoin), leaks()]).toEqual([expect.stringMatching(/^1 .*pass --plaintext/s), []]);
  expect(sealed(`${rejoin} ${WITH_KEY}`)).toContain('Saved 1 change');
  const list = sealed(`decrypt lost.jsonl ${WITH_KEY}`);
  expect(FORMS.some((form) => list.includes(form))).toBe(true);
});

it.each([true, false])('a save without a quorum keeps a later snapshot (encrypted: %s)', async (isEncrypted) => {
  const { folder, keyFlag, kvctl, sealed, start } = site();
  const { cluster, member, at } = await start(isEncrypted ? [keyFlag] : [], 2);
  const later = await start(isEncrypted ? [keyFlag] : []);
  for (const value of [1, 2]) sealed(`put k ${value} ${later.at}`);
  for (const name of ['later.db', 'nightly.db']) sealed(`snapshot save ${name} ${later.at}`);
  await later.member.stop();
  // With a quorum, a lower revision is the truth, as after a restore.
  sealed(`snapshot save nightly.db ${at}`);
  sealed(`put k 1 ${at}`);
  await cluster.members[1]?.kill();
  const before = readFileSync(join(folder, 'later.db'));
  expect(kvctl(`snapshot save later.db ${at}`)).toMatch(/^1 .*later revision 3.*saved at later.db.revision-2/s);
  expect(sealed(`snapshot save nightly.db ${at}`)).toContain('no quorum: the snapshot is of revision 2');
  await member.stop();
  rmSync(join(folder, 'later.db.revision-2'));
  const key = isEncrypted ? ' --data-encryption-key-file=key' : '';
  expect(kvctl(`snapshot save later.db --data-dir=${member.options.dataDir}${key}`)).toMatch(/^1 .*later revision 3/s);
  expect(readFileSync(join(folder, 'later.db')).equals(before)).toBe(true);
  expect(existsSync(join(folder, 'later.db.revision-2'))).toBe(true);
});
