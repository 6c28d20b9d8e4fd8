// The archive and the Debian package, on machines that have neither Node.js nor a network: npm run suite -- install.

import { execFileSync } from 'node:child_process';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { ALLOCATOR_ENVIRONMENT } from '../../cli/kvd/allocator.js';
import { VERSION } from '../../src/version.js';
import { removeFolder, temporaryFolder } from '../support/harness/cleanup.js';
import { ROOT } from '../support/harness/paths.js';
import { Machine } from './machine.js';

const NAME = `hexkeep-${VERSION}-linux-${process.arch}`;
const UNPACK = `tar -xzf /mnt/${NAME}.tar.gz -C /opt; ln -s /opt/${NAME}/bin/* /usr/local/bin`;
const INSTALL = 'dpkg --install /mnt/hexkeep_*.deb';
/** The last release whose unit has DynamicUser=yes. */
const DYNAMIC_UNIT = '34bdfbb2:deploy/hexkeep.service';
const NODE_LICENSE = 'The licence of Node.js goes here.';

const release = temporaryFolder('release');
beforeAll(() => {
  // An installation of Node.js may lack its licence, and these packages are never published.
  const env = { ...process.env, HEXKEEP_NODE_LICENSE: join(release, 'node-license') };
  writeFileSync(env.HEXKEEP_NODE_LICENSE, `${NODE_LICENSE}\n`);
  execFileSync(process.execPath, ['scripts/release/pack-linux.mjs', release], { cwd: ROOT, env });
  rmSync(env.HEXKEEP_NODE_LICENSE);
});
afterAll(() => removeFolder(release));

let machine: Machine;
const run = (script: string): Promise<string> => machine.run(script);

/** Gives the tests of the enclosing block a new machine, which they share. */
function useMachine(): void {
  beforeAll(async () => {
    machine = new Machine(release);
    await machine.booted();
    expect(await run('find / -xdev -name "node*" -type f -executable')).toBe('');
  });
  afterEach(async ({ task }) => {
    if (task.result?.state === 'fail') process.stdout.write(`${await run('journalctl --no-pager --lines=40')}\n`);
  });
  afterAll(() => machine.remove());
}

/** Writes deploy/kvd.yml for a cluster of one member, and the join token. */
async function configure(more = ''): Promise<void> {
  await run('mkdir -p /etc/hexkeep; (umask 077; head -c 32 /dev/urandom | base64 >/etc/hexkeep/join-token)');
  const text = readFileSync(join(ROOT, 'deploy', 'kvd.yml'), 'utf8')
    .replace(/,http:\/\/(127\.0\.0\.1|10\.0\.0\.[23]):\d+/g, '')
    .replaceAll('10.0.0.1', '127.0.0.1')
    .replace('bootstrap-expect: 3', 'bootstrap-expect: 1');
  machine.write('/etc/hexkeep/kvd.yml', text + more);
}

const get = (key: string): Promise<string> => run(`kvctl get ${key} --print-value-only`);
const mainPid = (): Promise<string> => run('systemctl show hexkeep --property=MainPID --value');

describe('the archive', () => {
  useMachine();
  const asNobody = 'setpriv --reuid=nobody --regid=nogroup --clear-groups';

  it('matches its checksums, and belongs to root', async () => {
    await run(
      `cd /mnt; sha256sum --check SHA256SUMS; ${UNPACK}; cd /opt/${NAME}; sha256sum --check --quiet SHA256SUMS`,
    );
    expect(await run(`find /opt/${NAME} ! -type l '(' ! -user root -o -perm /022 -o ! -perm -004 ')'`)).toBe('');
    expect(await run('kvd --version')).toContain(`Node Version: ${process.version}`);
  });

  it('lists Node.js and every package in its SBOM and among its licences', async () => {
    const { components } = JSON.parse(await run(`cat /opt/${NAME}/sbom.cdx.json`));
    const names: string[] = components.map(({ name }: { name: string }) => name);
    const manifests = await run(`find /opt/${NAME}/lib/node_modules -name package.json`);
    const shipped = [...manifests.matchAll(/node_modules\/((?:@[^/]+\/)?[^/]+)\/package\.json$/gm)].map(([, n]) => n);
    expect(names).toEqual(expect.arrayContaining(['node', 'classic-level', 'h3-js', ...shipped]));
    expect(names.filter((name) => /darwin|win32/.test(name))).toEqual([]);
    const licenses = await run(`cat /opt/${NAME}/THIRD-PARTY-LICENSES`);
    expect(names.filter((name) => !licenses.includes(`=\n${name === 'node' ? 'Node.js' : name} `))).toEqual([]);
    expect(licenses).toContain('The LevelDB Authors');
    expect(licenses).toContain(NODE_LICENSE);
  });

  it('runs three members with TLS and passwords as an unprivileged user', async () => {
    const peers = [1, 2, 3].map((i) => `n${i}=https://127.0.0.1:${i}2380`).join();
    await run(`mkdir /srv-hexkeep; cd /srv-hexkeep
      kvctl certs ca; kvctl certs server 127.0.0.1; kvctl certs peer 127.0.0.1; chown -R nobody .
      for i in 1 2 3; do
        client=https://127.0.0.1:\${i}2379 peer=https://127.0.0.1:\${i}2380
        systemd-run --unit=n$i --uid=nobody --same-dir kvd --name=n$i --initial-cluster=${peers} \\
          --listen-client-urls=$client --advertise-client-urls=$client \\
          --listen-peer-urls=$peer --initial-advertise-peer-urls=$peer \\
          --cert-file=certs/server-127.0.0.1.pem --key-file=certs/server-127.0.0.1-key.pem \\
          --peer-cert-file=certs/peer-127.0.0.1.pem --peer-key-file=certs/peer-127.0.0.1-key.pem \\
          --peer-trusted-ca-file=certs/peer-ca.pem --peer-client-cert-auth
      done`);
    const at = (i: number): string => `kvctl --cacert=/srv-hexkeep/certs/ca.pem --endpoints=https://127.0.0.1:${i}2379`;
    await machine.until(`${at(1)} endpoint health --cluster`);
    await run(`${at(1)} put greeting hello; ${at(2)} user add root:secret; ${at(2)} user grant-role root root`);
    await run(`${at(2)} auth enable; systemctl stop n1`);
    expect(await run(`${at(3)} --user=root:secret get greeting --print-value-only`)).toBe('hello');
    await expect(run(`${at(3)} get greeting`)).rejects.toThrow('user name is empty');
    await run('systemctl stop n2 n3');
  });

  it('runs the demo', async () => {
    const output = await run(`cd /tmp; ${asNobody} kvctl dispatch demo --seconds=12 --cells=24 --dispatchers=3`);
    expect(output).toMatch(/rides/);
  });

  it('keeps etcd out of its data directory when it is linked as etcd', async () => {
    await run(`ln -s /opt/${NAME}/bin/kvd etcd; systemd-run --unit=etcd /root/etcd --data-dir=/root/data`);
    await machine.until('test -f /root/data/member/snap');
    await run('systemctl stop etcd');
  });

  it("runs as a service after the guide's commands", async () => {
    const guide = readFileSync(join(ROOT, 'docs', 'guide', 'deploying.md'), 'utf8');
    const [steps = 'false'] = /^tar -xzf [^`]*/m.exec(guide) ?? [];
    await run(`cd /mnt; ${steps.replaceAll('-x64', `-${process.arch}`)}`);
    await configure();
    await run(/^ *(systemctl enable .*)$/m.exec(guide)?.[1] ?? 'false');
    await machine.until('systemctl is-active hexkeep');
    expect(await run('kvctl endpoint health --cluster 2>&1; systemctl stop hexkeep')).toContain('is healthy');
  });

  it('completes commands and flags in bash', async () => {
    const scripts = `/opt/${NAME}/completions/bash`;
    const kvctl = 'COMP_WORDS=(kvctl lease k) COMP_CWORD=2; _kvctl; echo $COMPREPLY';
    expect(await run(`source ${scripts}/kvctl; set +e; ${kvctl}`)).toBe('keep-alive');
    expect(await run(`source ${scripts}/kvd; complete -p kvd`)).toContain(' --data-dir ');
  });

  it('completes at the first use in zsh', () => {
    execFileSync('tar', ['-xzf', `${NAME}.tar.gz`, '--strip-components=2', `${NAME}/completions/zsh`], {
      cwd: release,
    });
    const offered = (...words: string[]): string[] => {
      const script = `fpath=(zsh); compadd() { print -l -- "$@" }; words=("$@") CURRENT=$# PREFIX=$@[-1]; autoload _$1; _$1`;
      return execFileSync('zsh', ['-fc', script, 'zsh', ...words], { cwd: release, encoding: 'utf8' }).split('\n');
    };
    expect(offered('kvctl', '--debug', 'lease', 'k')).toContain('keep-alive');
    expect(offered('kvctl', 'get', 'a', '--p')).toContain('--prefix');
    expect(offered('kvd', '--d')).toContain('--data-dir');
  });
});

describe('the Debian package', () => {
  useMachine();
  const member =
    '--name node1 --data-dir /var/lib/hexkeep --initial-cluster node1=http://127.0.0.1:2380 --initial-advertise-peer-urls http://127.0.0.1:2380';

  it('installs without starting a member, which then runs as its own user', async () => {
    await run(INSTALL);
    expect(await run('dpkg --verify hexkeep; systemd-analyze verify hexkeep.service 2>&1')).toBe('');
    expect(await mainPid()).toBe('0');
    await run('install -d -o hexkeep -g hexkeep -m 700 /var/backups/hexkeep');
    await configure('backup-target: /var/backups/hexkeep\n');
    await run('systemctl enable --now hexkeep; kvctl put key first');
    expect(await run(`stat -c '%U %a' /proc/${await mainPid()} /var/lib/hexkeep`)).toBe('hexkeep 555\nhexkeep 700');
    const variables = (await run(`xargs -0 -n1 </proc/${await mainPid()}/environ`)).split('\n');
    for (const [name, value] of Object.entries(ALLOCATOR_ENVIRONMENT)) expect(variables).toContain(`${name}=${value}`);
  });

  it('outlives a reload and signals, and is restarted after a crash', async () => {
    const pid = await mainPid();
    await run(`systemctl reload hexkeep; for signal in HUP USR1 USR2; do kill -$signal ${pid}; done`);
    expect([await get('key'), await mainPid()]).toEqual(['first', pid]);
    expect(await run('journalctl --unit=hexkeep')).not.toMatch(/debugger/i);
    await run(`kill -KILL ${pid}`);
    expect(await machine.until('kvctl get key --print-value-only')).toBe('first');
  });

  it('starts after a restore of its continuous backup', async () => {
    await machine.until('rm -rf trial; kvctl backup restore /var/backups/hexkeep --data-dir=trial --to-revision=2');
    await run(`systemctl stop hexkeep; mv /var/lib/hexkeep /var/lib/hexkeep.1
      kvctl backup restore /var/backups/hexkeep ${member} --initial-cluster-token restored-1
      systemctl start hexkeep`);
    expect(await get('key')).toBe('first');
  });

  it.each([
    ['moved aside', 'mv /var/lib/hexkeep /var/lib/hexkeep.2', 'restored-2'],
    ['emptied', 'rm -r /var/lib/hexkeep/*', 'restored-3'],
  ])('starts after a restore of a snapshot, with the data directory %s', async (_, clear, token) => {
    await run(`kvctl snapshot save backup.db; kvctl put key later; systemctl stop hexkeep; ${clear}
      kvctl snapshot restore backup.db ${member} --initial-cluster-token ${token}
      chown -R hexkeep: /var/lib/hexkeep; systemctl start hexkeep`);
    expect(await get('key')).toBe('first');
  });

  it('restarts the member when it is installed again', async () => {
    const pid = await mainPid();
    await run(`kvctl put key second; ${INSTALL}`);
    await machine.until(`test ! -e /proc/${pid}; systemctl is-active hexkeep`);
    expect(await get('key')).toBe('second');
  });

  it.each(['remove', 'purge'])('keeps the data and the configuration through dpkg --%s', async (action) => {
    const pid = await mainPid();
    await run(`dpkg --${action} hexkeep; test ! -e /proc/${pid}; test ! -e /usr/lib/hexkeep; ${INSTALL}`);
    expect(await run('systemctl is-enabled hexkeep || true')).toBe(action === 'purge' ? 'disabled' : 'enabled');
    await run('systemctl start hexkeep');
    expect(await get('key')).toBe('second');
  });
});

describe('an installation whose unit has a dynamic user', () => {
  useMachine();

  it('keeps its data when the package replaces it', async () => {
    const unit = execFileSync('git', ['show', DYNAMIC_UNIT], { cwd: ROOT, encoding: 'utf8' });
    machine.write('/etc/systemd/system/hexkeep.service', unit);
    await configure();
    await run(`${UNPACK}; systemctl enable --now hexkeep; kvctl put key old; getent passwd hexkeep`);
    expect(await run('readlink /var/lib/hexkeep')).toBe('private/hexkeep');

    const notice = await run(INSTALL);
    expect(notice).toContain('overrides the unit of this package');
    await run(`rm -r /etc/systemd/system/hexkeep.service /usr/local/bin/kv* /opt/${NAME}`);
    await run(/^ +(systemctl .*)$/m.exec(notice)?.[1] ?? 'false');
    expect(await get('key')).toBe('old');
    expect(await run(`stat -c '%F %U' /var/lib/hexkeep; systemctl is-enabled hexkeep`)).toBe(
      'directory hexkeep\nenabled',
    );
    expect(await run('find /var/lib/hexkeep /var/log/hexkeep ! -user hexkeep')).toBe('');
  });
});
