// The procedures of "Security" that change a running cluster.

import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { AuthService } from '../../../proto/gen/auth.js';
import { ClusterService } from '../../../proto/gen/rpc.js';
import { freePorts } from '../../../src/net/free-ports.js';
import { TestAuthority } from '../../support/fakes/certificates.js';
import type { Member } from '../../support/harness/member.js';
import { until } from '../../support/harness/wait.js';
import { peerUrlOf } from '../deployment.js';
import { retry } from '../retry.js';
import type { GuideProcedure } from './on-shape.js';
import type { Site } from './site.js';

export async function logInAsRoot(site: Site, password: string): Promise<void> {
  const { metadata } = site.cluster;
  delete metadata['token'];
  const logIn = () => site.caller.unary(AuthService.authenticate, { name: 'root', password });
  metadata['token'] = (await retry('logging in', logIn)).token;
  site.user = `root:${password}`;
}

/** Runs `action` with authentication enabled. The stock clients log in as `app`, which may use only their keys. */
export async function withLogin(site: Site, action: () => Promise<void>): Promise<void> {
  await site.step('enable authentication', async () => {
    for (const name of ['root', 'app']) {
      for (const line of [`role add ${name}`, `user add ${name}:secret`, `user grant-role ${name} ${name}`])
        await site.kvctl(line);
    }
    await site.kvctl('role grant-permission app readwrite key- --prefix');
    await site.kvctl('auth enable');
    site.workload.logIn({ username: 'app', password: 'secret' });
    await logInAsRoot(site, 'secret');
  });
  await action();
  await site.step('disable authentication', async () => {
    await site.kvctl('auth disable');
    site.user = undefined;
    site.workload.logIn(undefined);
    delete site.cluster.metadata['token'];
    for (const line of ['user delete app', 'role delete app', 'user delete root', 'role delete root'])
      await site.kvctl(line);
  });
}

const usersAndLimits: GuideProcedure = {
  name: 'security: users, roles, a quota for a prefix and an audit log',
  async run(site) {
    const log = site.path('audit.log');
    await site.restart(await site.fullest(), [`--audit-log=${log}`]);
    await withLogin(site, async () => {
      await site.kvctl('limit set plans prefix=plans/ keys=1');
      await site.kvctl('put plans/1 first');
      for (const member of site.cluster.members) {
        expect((await site.runAt(member, 'put plans/1 denied --user=app:secret')).stderr).toContain(
          'permission denied',
        );
        expect(await site.runAt(member, 'put plans/1 overwritten')).toMatchObject({ code: 0 });
      }
      // Concurrent writes may exceed a quota until the members have exchanged its usage.
      await retry('exceeding the quota', async (attempt) => {
        expect((await site.run(`put plans/new-${attempt} refused`)).stderr).toContain('plans');
      });
      await until('an audit record', () => readFileSync(log, 'utf8').includes('"user":"app"'));
    });
  },
};

const SECRET = { name: 'name-of-a-key', value: 'what-a-user-stored' };

/** Whether any file of a member contains user data in plain text. */
function isPlain(member: Member): boolean {
  member.pause();
  try {
    return readdirSync(member.options.dataDir, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map((entry) => readFileSync(join(entry.parentPath, entry.name)))
      .some((content) => content.includes(SECRET.name) || content.includes(SECRET.value));
  } finally {
    member.resume();
  }
}

const encryption: GuideProcedure = {
  name: 'security: encrypt at rest, and rotate the key',
  async run(site) {
    const { cluster, shape } = site;
    const keyFile = site.path('data.key');
    const flags = [`--encryption-key-file=${keyFile}`];
    const writeKeys = (...bytes: number[]): void =>
      writeFileSync(keyFile, bytes.map((byte) => Buffer.alloc(32, byte).toString('hex')).join('\n'), { mode: 0o600 });
    const writeSecrets = async (): Promise<void> => {
      for (let i = 0; i < 8 * shape.partitions; i++) await site.kvctl(`put ${SECRET.name}-${i} ${SECRET.value}`);
    };
    writeKeys(1);
    await writeSecrets();
    let { members } = cluster;
    if (shape.volumeBytes === undefined) {
      expect(members.every(isPlain)).toBe(true);
      await site.restartAll(() => flags);
    } else {
      // A conversion needs space for a second copy, so this takes the guide's other way: a member on a new disk.
      const old = await site.fullest();
      await site.step(`fail to encrypt ${old.name}`, async () => {
        expect(await old.stop()).toBe(0);
        old.addedFlags.push(...flags);
        old.start();
        await old.exited;
        expect(old.logOfLastRun).toContain('Nothing was changed. Enlarge the volume');
        old.addedFlags.pop();
        await cluster.start([old]);
      });
      expect(isPlain(old)).toBe(true);
      await site.step('add an encrypted member', () => cluster.add({ flags: [...old.options.flags, ...flags] }));
      await site.step(`remove ${old.name}`, () => cluster.remove(old));
      await site.settle();
      members = cluster.members.slice(-1);
    }
    writeKeys(2, 1);
    for (const member of members) {
      member.signal('SIGHUP');
      await until('the new key', () => member.log.includes('keys have changed'));
      expect(await site.runAt(member, 'defrag')).toMatchObject({ code: 0 });
    }
    writeKeys(2);
    for (const member of members) await site.restart(member);
    await writeSecrets();
    expect(members.some(isPlain)).toBe(false);
  },
};

/** No procedure can continue on its cluster, because the others expect peer URLs without TLS. */
export const peerTls: GuideProcedure = {
  name: 'security: move to peer TLS in two rolling restarts',
  async run(site) {
    const { members } = site.cluster;
    const authority = new TestAuthority();
    onTestFinished(() => authority.remove());
    const { certFile, keyFile } = authority.issue('member');
    const ports = await freePorts(members.length);
    const secureUrlOf = (name: string): string =>
      `https://127.0.0.1:${ports[members.findIndex((member) => member.name === name)]}`;
    await site.restartAll(({ name, options }) => [
      `--peer-cert-file=${certFile}`,
      `--peer-key-file=${keyFile}`,
      `--peer-trusted-ca-file=${authority.caFile}`,
      `--listen-peer-urls=${peerUrlOf(options)},${secureUrlOf(name)}`,
    ]);
    for (const { name, ID } of (await site.caller.unary(ClusterService.memberList, {})).members) {
      await site.kvctl(`member update ${ID.toString(16)} --peer-urls=${secureUrlOf(name)}`);
    }
    await site.restartAll(({ name }) => [`--listen-peer-urls=${secureUrlOf(name)}`, '--peer-client-cert-auth']);
    for (const { logOfLastRun } of members) {
      expect(logOfLastRun).not.toMatch(/refused a peer|TLS connection to a peer failed|can read and change everything/);
    }
  },
};

export const SECURITY: readonly GuideProcedure[] = [usersAndLimits, encryption];
