// A fixture is a folder with the data of a cluster, and with what the release that wrote it has answered.

import { execFile, execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Client } from '../../src/client/index.js';
import { freePorts, releasePorts } from '../../src/net/free-ports.js';
import { removeFolder, temporaryFolder } from '../support/harness/cleanup.js';
import { Member } from '../support/harness/member.js';
import { ROOT } from '../support/harness/paths.js';
import { cleanEnvironment } from '../support/harness/programs.js';
import { LONG_WAIT } from '../support/harness/wait.js';
import type { Release } from './release.js';

export const MEMBERS = ['n1', 'n2', 'n3'] as const;
export const EXPECTED_FILE = 'expected.json';

export const archiveOf = (name: string): string => join(ROOT, 'test', 'formats', 'releases', `${name}.tgz`);

/** The data contains a member's URLs. These name sockets in its working directory, so they are valid in every copy. */
const peerUrlOf = (name: string): string => `unix://${name}.peer`;
const clientUrlOf = (name: string): string => `unix://${name}.client`;

const initialClusterOf = (names: readonly string[]): string =>
  names.map((name) => `${name}=${peerUrlOf(name)}`).join(',');

/** A temporary folder, and the programs that run in it. All paths in their arguments are relative to it. */
export class Fixture {
  readonly folder = temporaryFolder('fixture');
  readonly #members: Member[] = [];
  readonly #ports: number[] = [];

  static unpack(name: string): Fixture {
    const fixture = new Fixture();
    execFileSync('tar', ['-C', fixture.folder, '-xzf', archiveOf(name)]);
    return fixture;
  }

  readJson<T>(path: string): T {
    return JSON.parse(readFileSync(join(this.folder, path), 'utf8'));
  }

  /** The data format of a member's directory. */
  formatOf(name: string): number {
    return this.readJson<{ format: number }>(join(name, 'member', 'identity.json')).format;
  }

  /** Starts members together, each on the directory with its name, and waits until they serve. */
  async start(release: Release, names: readonly string[], flags: readonly string[] = []): Promise<Member[]> {
    const ports = await freePorts(names.length);
    this.#ports.push(...ports);
    const members = names.map((name, i) => {
      const urls = [
        `--listen-peer-urls=${peerUrlOf(name)}`,
        `--initial-advertise-peer-urls=${peerUrlOf(name)}`,
        `--advertise-client-urls=${clientUrlOf(name)}`,
      ];
      const member = new Member({
        kind: 'hexkeep',
        name,
        clientPort: ports[i] as number,
        peerPort: 0,
        dataDir: name,
        initialCluster: initialClusterOf(names),
        token: 'fixture',
        flags: [...urls, ...flags],
        nodeOptions: [],
        launcher: ['sh', '-c', 'cd "$0" && exec "$@"', this.folder],
      });
      member.kvd = release.kvd;
      member.start();
      return member;
    });
    this.#members.push(...members);
    await Promise.all(members.map((member) => member.ready(LONG_WAIT.timeout)));
    return members;
  }

  /** Resolves to the command's output. Rejects if it fails. */
  async kvctl(release: Release, ...args: string[]): Promise<string> {
    const options = { cwd: this.folder, env: cleanEnvironment() };
    return (await promisify(execFile)(process.execPath, [release.kvctl, ...args], options)).stdout;
  }

  /** Runs a `restore` command of kvctl, which creates the directory of a cluster with the single member `name`. */
  async restore(release: Release, name: string, ...command: string[]): Promise<void> {
    const member = [`--name=${name}`, `--data-dir=${name}`, `--initial-advertise-peer-urls=${peerUrlOf(name)}`];
    const cluster = [`--initial-cluster=${initialClusterOf([name])}`, '--initial-cluster-token=fixture'];
    await this.kvctl(release, ...command, ...member, ...cluster);
  }

  async kill(): Promise<void> {
    await Promise.all(this.#members.splice(0).map((member) => member.kill()));
    releasePorts(this.#ports.splice(0));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill();
    removeFolder(this.folder);
  }
}

/** Each user's password is the user's name. */
export function connect(release: Release, members: readonly Pick<Member, 'endpoint'>[], username?: string): Client {
  return new release.library.Client({
    endpoints: members.map(({ endpoint }) => endpoint),
    callTimeoutMs: LONG_WAIT.timeout,
    ...(username !== undefined && { credentials: { username, password: username } }),
  });
}
