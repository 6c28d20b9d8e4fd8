// Runs every command of the guides for recovery, standby clusters and migration, and checks that it has the promised effect.

import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { type PartitionRingResponse, PartitionsService } from '../../proto/gen/hexkeep.js';
import { Caller } from '../support/harness/rpc.js';
import { sleep, until } from '../support/harness/wait.js';
import { Guide, type Job, Shell } from './guide.js';

const GET = 'kvctl get config/limit --print-value-only';

/** The flags of a member that clients reach at 10.0.0.N:2379 and peers at 10.0.0.N:2380. */
function addressesOf(n: number): string {
  const [client, peer] = [`http://10.0.0.${n}:2379`, `http://10.0.0.${n}:2380`];
  return `--listen-client-urls=${client} --advertise-client-urls=${client} --listen-peer-urls=${peer} --initial-advertise-peer-urls=${peer}`;
}

/** Starts the members n1, n2, … and waits until they serve. */
function startCluster(shell: Shell, size: number, flags: string | ((n: number) => string) = ''): Promise<Job[]> {
  const numbers = Array.from({ length: size }, (_, i) => i + 1);
  const all = numbers.map((n) => `n${n}=http://10.0.0.${n}:2380`).join();
  const flagsOf = typeof flags === 'string' ? () => flags : flags;
  return Promise.all(
    numbers.map((n) => shell.serve(`kvd --name=n${n} ${addressesOf(n)} --initial-cluster=${all} ${flagsOf(n)}`)),
  );
}

const at = (n: number, command: string): string => `${command} --endpoints=10.0.0.${n}:2379`;

/** The value of config/limit in a data directory. */
async function valueIn(shell: Shell, dataDir: string): Promise<string> {
  const server = await shell.serve(`kvd --data-dir=${dataDir}`);
  const value = await shell.run(GET);
  await server.stop();
  return value;
}

/** Sets config/limit to 20, and later to 0. Returns a time between the two. */
async function makeMistake(shell: Shell): Promise<string> {
  await shell.run('kvctl put config/limit 20');
  // Times have a resolution of about a second.
  await sleep(3_000);
  const time = new Date().toISOString();
  await sleep(100);
  await shell.run('kvctl put config/limit 0');
  return time;
}

const withTime = (command: string, time: string): string => command.replace(/'\d+ \w+ ago'/, time);

const STANDBY_ADDRESSES = addressesOf(9).replaceAll('10.0.0.9:23', '127.0.0.1:33');
const SECOND_CLUSTER = `kvd --name=second ${STANDBY_ADDRESSES} --initial-cluster=second=http://127.0.0.1:3380`;

describe('Backup and recovery', () => {
  const guide = new Guide('recovery.md');

  it('restores a continuous backup to its end, a time and a revision', async () => {
    const shell = await Shell.open();
    const server = await shell.serve(guide.take('kvd --backup-target'));
    const list = guide.take('backup list');
    await shell.waitFor(list, 'restorable');
    const time = await makeMistake(shell);
    await shell.waitFor('kvctl backup restore backup --to-revision=3 --data-dir=probe 2>&1', 'restored');
    await server.stop();
    await shell.run(guide.take('backup verify'));
    await shell.run(guide.take('latest.data'));
    await shell.run(withTime(guide.take('earlier.data'), time));
    await shell.run(guide.take('exact.data'));
    expect(await valueIn(shell, 'latest.data')).toBe('0');
    expect(await valueIn(shell, 'earlier.data')).toBe('20');
    expect(await valueIn(shell, 'exact.data')).toBe('20');
  });

  it('undoes a mistake from history, from a backup and from a snapshot', async () => {
    const shell = await Shell.open();
    await shell.serve('kvd');
    shell.start(guide.take('backup run'));
    await shell.waitFor('kvctl backup list backup', 'restorable');
    const time = await makeMistake(shell);
    expect(await shell.run(guide.take('kvctl history'))).toMatch(/\b20\b/);
    expect(await shell.run(withTime(guide.take('--at='), time))).toBe('config/limit\n20');
    const changes = shell.start(guide.take('kvctl changes'));
    await changes.prints('{"revision":2,"type":"put","key":"config/limit","value":"20"');
    const undo = async (command: string): Promise<void> => {
      const preview = shell.start(withTime(command, time));
      await preview.ended;
      expect(preview.output).toContain('config/limit');
      expect(await shell.run(GET)).toBe('0');
      await shell.run(`${withTime(command, time)} --yes`);
      expect(await shell.run(GET)).toBe('20');
    };
    await undo(guide.take('kvctl undo'));

    await shell.run('kvctl snapshot save backup.db');
    await shell.run('kvctl put config/limit 0');
    await shell.waitFor('kvctl backup restore backup --to-revision=5 --data-dir=probe 2>&1', 'restored');
    await shell.run('kvctl compaction 5');
    await undo(guide.take('--from-backup'));
    await shell.run('kvctl put config/limit 0');
    await undo(guide.take('--from-snapshot'));
  });

  it('restores a snapshot into three members', async () => {
    const shell = await Shell.open();
    const server = await shell.serve('kvd');
    await shell.run('kvctl put config/limit 20');
    await shell.run(guide.take('snapshot save backup.db'));
    expect(await shell.run(guide.take('snapshot status'))).toContain('REVISION');
    await server.stop();
    const restore = guide.take('snapshot restore backup.db');
    const members = [1, 2, 3].map(async (n) => {
      const command = restore.replace(/ node1(?!=)/g, ` node${n}`).replace(/(peer-urls http:\S+\.)1:/, `$1${n}:`);
      await shell.run(command);
      const flags = command.replace('kvctl snapshot restore backup.db', '');
      await shell.serve(`kvd ${addressesOf(n)} ${flags}`);
    });
    await Promise.all(members);
    expect(await shell.run(at(3, GET))).toBe('20');
    const { header } = JSON.parse(await shell.run(at(2, 'kvctl put config/limit 30 -w json')));
    expect(header.revision).toBeGreaterThan(1e13);
    expect(await shell.run(`${at(1, 'kvctl endpoint health --cluster')} 2>&1`)).toContain('is healthy');
  });

  it('recovers from a lost quorum in both ways', async () => {
    const shell = await Shell.open();
    const members = await startCluster(shell, 3);
    await shell.run(at(1, 'kvctl put config/limit 20'));
    await Promise.all(members.map((member) => member.stop('SIGKILL')));
    await shell.run(guide.take('--dry-run'));
    await shell.run(guide.take('--data-dir=n2.etcd'));
    await shell.run(guide.take('snapshot restore rescue.db'));
    expect(await valueIn(shell, 'new.data')).toBe('20');

    await shell.serve(
      `${guide.take('--force-new-cluster')} ${addressesOf(1)} --initial-cluster=n1=http://10.0.0.1:2380`,
    );
    await shell.run(at(1, guide.take('member add')));
    const both = '--initial-cluster=n1=http://10.0.0.1:2380,n2=http://10.0.0.2:2380 --initial-cluster-state=existing';
    await shell.serve(`kvd --name=n2 --data-dir=empty ${addressesOf(2)} ${both}`);
    expect(await shell.run(at(2, GET))).toBe('20');
    const { header } = JSON.parse(await shell.run(at(2, 'kvctl put config/limit 30 -w json')));
    expect(header.revision).toBeGreaterThan(1_000_000_000);
  });

  it('recovers partitions that have lost their quorum', async () => {
    const shell = await Shell.open();
    const members = await startCluster(shell, 5, '--partitions=3 --replication-factor=3');
    const caller = new Caller(shell.addressOf('10.0.0.1:2379'));
    onTestFinished(() => caller.close());
    const placedRing = async (): Promise<PartitionRingResponse | false> => {
      const now = await caller.unary(PartitionsService.ring, {}, 30_000);
      return (
        now.partitions.every(({ voters, target }) => voters.length === 3 && voters.join() === target.join()) && now
      );
    };
    const ring = await until('every partition to have three voters', placedRing, 90_000, 500);
    const voters = ring.members.filter(({ memberId }) => ring.partitions[0]?.voters.includes(memberId));
    const lost = voters.flatMap(({ name }) => (name === 'n1' ? [] : [name])).slice(0, 2);
    const keys = [...'abcdef'];
    for (const key of keys) await shell.run(at(1, `kvctl put ${key} 1`));
    await Promise.all(lost.map((name) => members[Number(name.slice(1)) - 1]?.stop('SIGKILL')));
    const adapt = (command: string): string => at(1, command.replace('n4,n5', lost.join()));
    const preview = await shell.waitFor(adapt(guide.take('partition recover')), '--confirm=');
    await shell.run(
      adapt(guide.take('--confirm=PLAN')).replace('--confirm=PLAN', /--confirm=\w+/.exec(preview)?.[0] ?? ''),
    );
    for (const key of keys) await shell.run(at(1, `kvctl put ${key} 2`));
    expect(await shell.run(at(1, 'kvctl get a z --print-value-only'))).toBe(keys.map(() => '2').join('\n'));
  });

  it('restores the partition of a lost region from the backup', async () => {
    const shell = await Shell.open();
    const flags = (n: number) => `--region=${n === 3 ? 'eu' : 'us'} --replication-factor=1 --backup-target=backup`;
    const members = await startCluster(shell, 3, flags);
    await shell.waitFor(at(1, 'kvctl placement set vienna/ --regions=eu'), 'vienna/');
    // The other keys may start on n3. The command only begins a move, and is refused while another one is under way.
    const hasLeftN3 = async (): Promise<boolean> => {
      await shell.start(at(1, 'kvctl partition move 1 --from=n3 --to=n1')).ended;
      return !(await shell.run(at(1, 'kvctl partition show 1'))).includes('n3');
    };
    await until('partition 1 to have no replica on n3', hasLeftN3, 60_000, 250);
    const { header } = JSON.parse(await shell.run(at(1, 'kvctl put vienna/ride 1 -w json')));
    await shell.waitFor('kvctl backup list backup', `(revision ${header.revision})`);
    await members[2]?.stop('SIGKILL');
    await shell.waitFor(at(1, 'kvctl put boston/ride 2'), 'OK');
    await shell.waitFor('kvctl backup list backup', 'INCOMPLETE  lacks changes to partition 2');
    expect(await shell.run('kvctl backup verify backup', 1)).toContain('lacks changes to partition 2');
    const lacks = 'lacks all keys of partition 2 ("vienna/")';
    expect(await shell.run(`${at(1, 'kvctl snapshot save rest.db --accept-data-loss')} 2>&1`)).toContain(lacks);
    expect(await shell.run('kvctl snapshot restore rest.db --data-dir=rest --drop-placement-rules 2>&1')).toContain(
      lacks,
    );
    const preview = await shell.waitFor(at(1, guide.take('--lost=n3')), '--confirm=');
    expect(preview).toContain('restore 1 key from the backup');
    const plan = /--confirm=\S+/.exec(preview)?.[0] ?? '';
    await shell.run(at(1, guide.take('--confirm=restore-PLAN').replace('--confirm=restore-PLAN', plan)));
    expect(await shell.run(at(1, 'kvctl get a z --print-value-only'))).toBe('2\n1');
  });

  it('resets the root password', async () => {
    const shell = await Shell.open();
    const server = await shell.serve('kvd --name=n1');
    const setUp = ['put config/limit 20', 'user add root:forgotten', 'user grant-role root root', 'auth enable'];
    for (const command of setUp) await shell.run(`kvctl ${command}`);
    await server.stop();
    writeFileSync(join(shell.folder, 'password.txt'), 'remembered\n', { mode: 0o600 });
    await shell.run(guide.take('reset-root-password'));
    await (await shell.serve('kvd --name=n1')).prints("root's password was reset");
    expect(await shell.run(`${GET} --user=root:remembered`)).toBe('20');
  });

  it('has no command that was not run', () => expect(guide.remaining).toEqual([]));
  it('shows no output that was not printed', () => expect(guide.unseenOutput).toEqual([]));
});

it('sets up a standby, switches over and back, promotes it by force, and brings the lost cluster back', async () => {
  const guide = new Guide('standby.md');
  const shell = await Shell.open();
  const source = await shell.serve('kvd');
  const startStandby = guide.take('--standby-of');
  const standby = await shell.serve(startStandby);
  await shell.waitFor(guide.take('standby status'), 'following');
  await shell.run(guide.take('3379 standby switchover'));
  await shell.run('kvctl put config/limit 20 --endpoints=127.0.0.1:3379');
  await shell.run(guide.take('2379 standby switchover'));
  expect(await shell.run(GET)).toBe('20');

  await standby.stop();
  await shell.run('kvctl put config/limit 25');
  await source.stop('SIGKILL');
  await shell.serve(startStandby);
  await shell.run(guide.take('standby promote'));
  const { header } = JSON.parse(await shell.run('kvctl put config/limit 30 -w json --endpoints=127.0.0.1:3379'));
  expect(header.revision).toBeGreaterThan(1_000_000_000);

  await shell.serve('kvd');
  await shell.run('kvctl standby rejoin missing/file', 1);
  await shell.run('kvctl standby status', 1);
  await shell.run(guide.take('standby rejoin'));
  const saved = JSON.parse(readFileSync(join(shell.folder, 'lost-writes.jsonl'), 'utf8'));
  expect(saved).toMatchObject({ type: 'put', key: 'config/limit', value: '25' });
  expect(await shell.run(`${GET} --consistency=s`)).toBe('30');
  const [snapshot] = readdirSync(shell.folder).filter((name) => /^rejoin-.*\.db$/.test(name));
  expect(JSON.parse(await shell.run(`kvctl snapshot status ${snapshot} -w json`))).toMatchObject({
    revision: saved.revision,
  });

  await shell.run('kvctl standby promote --force --detach');
  await shell.run('kvctl put config/limit 0');
  await shell.run('kvctl standby rejoin', 1);
  expect(await shell.run('kvctl standby rejoin --snapshot-dir=missing 2>&1', 1)).toContain('could not save');
  await shell.run('kvctl standby rejoin --source=http://127.0.0.1:2379 --endpoints=127.0.0.1:3379', 1);
  await shell.run('kvctl standby rejoin --source=http://127.0.0.1:3379 --snapshot-dir=missing', 1);
  writeFileSync(join(shell.folder, 'used'), 'old\n');
  const reused = 'kvctl standby rejoin used --source=http://127.0.0.1:3379 2>&1';
  expect(await shell.run(reused, 1)).toContain('used exists: name a new file. Nothing was changed');
  expect(await shell.run(GET)).toBe('0');
  await shell.run('kvctl standby rejoin --source=http://127.0.0.1:3379');
  expect(await shell.run(`${GET} --consistency=s`)).toBe('30');
  expect([...guide.remaining, ...guide.unseenOutput]).toEqual([]);
});

describe('Migrating from etcd', () => {
  const guide = new Guide('migrating.md');
  /** The key with its revisions, version and lease. */
  const keyAt = async (shell: Shell, flags = ''): Promise<string | undefined> =>
    /"kvs":.*\]/.exec(await shell.run(`etcdctl get config/limit -w json ${flags}`))?.[0];

  async function startEtcd(shell: Shell): Promise<{ etcd: Job; key: string | undefined }> {
    const etcd = await shell.serve('etcd --data-dir=old.etcd');
    const [, lease] = (await shell.run('etcdctl lease grant 600')).split(' ');
    await shell.run('etcdctl put config/limit 10');
    await shell.run(`etcdctl put config/limit 20 --lease=${lease}`);
    const key = await keyAt(shell);
    expect(key).toContain('"lease":');
    return { etcd, key };
  }

  it('moves to a standby', async () => {
    const shell = await Shell.open();
    const { etcd, key } = await startEtcd(shell);
    const setUp = new Guide('standby.md');
    await shell.serve(setUp.take('--standby-of'));
    await shell.waitFor(setUp.take('standby status'), 'following');
    await shell.run(guide.take('standby promote'));
    expect(await shell.run('etcdctl alarm list')).toContain('CORRUPT');
    await etcd.stop();
    expect(await keyAt(shell, '--endpoints=127.0.0.1:3379')).toBe(key);
    await shell.run('etcdctl put config/limit 30 --endpoints=127.0.0.1:3379');
  });

  it('moves with a snapshot, and back', async () => {
    const shell = await Shell.open();
    const { etcd, key } = await startEtcd(shell);
    await shell.run(guide.take('snapshot save etcd.db'));
    await etcd.stop();
    await shell.run(guide.take('snapshot status etcd.db'));
    await shell.run(guide.take('snapshot restore etcd.db'));
    const hexkeep = await shell.serve(guide.take('kvd --data-dir'));
    expect(await keyAt(shell)).toBe(key);

    await shell.run(guide.take('snapshot save hexkeep.db'));
    await hexkeep.stop();
    await shell.run(guide.take('snapshot export'));
    await shell.run(guide.take('snapshot restore for-etcd.db'));
    await shell.serve('etcd --data-dir=etcd.data');
    expect(await keyAt(shell)).toBe(key);
  });

  it("keeps etcd's backup jobs working", async () => {
    const shell = await Shell.open();
    await shell.serve(guide.take('--snapshot-format'));
    await shell.run('kvctl put config/limit 20');
    await shell.run(guide.take('snapshot save nightly.db'));
    expect(await shell.run(guide.take('snapshot status nightly.db'))).toMatch(/^[0-9a-f]+, 2, /);
  });

  it('mirrors a prefix', async () => {
    const shell = await Shell.open();
    await startEtcd(shell);
    await shell.serve(SECOND_CLUSTER);
    shell.start(guide.take('make-mirror'));
    await shell.waitFor(`${GET} --endpoints=127.0.0.1:3379`, '20');
  });

  it('has no command that was not run', () => expect(guide.remaining).toEqual([]));
});
