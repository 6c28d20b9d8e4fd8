// A region's two clusters with TLS and a login, and the operator's procedures from the security and standby guides.

import { cpSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts } from '../../../src/net/free-ports.js';
import { type Outcome, outputOf, ResidentKvctl, run } from '../../kvctl/run.js';
import { removeFolder, temporaryFolder } from '../../support/harness/cleanup.js';
import { Member } from '../../support/harness/member.js';
import { until } from '../../support/harness/wait.js';

const MEMBERS = 3;
const READY_MS = 60_000;
const USERS = ['app', 'standby', 'root'] as const;

export interface Site {
  readonly name: string;
  readonly clientPorts: readonly number[];
  readonly peerPorts: readonly number[];
  members: Member[];
}

const url = (port: number | undefined): string => `https://127.0.0.1:${port}`;
export const endpointsOf = ({ clientPorts }: Site): string[] => clientPorts.map(url);

async function newSite(name: string): Promise<Site> {
  return { name, clientPorts: await freePorts(MEMBERS), peerPorts: await freePorts(MEMBERS), members: [] };
}

export async function startAll(members: readonly Member[]): Promise<void> {
  for (const member of members) member.start();
  await Promise.all(members.map((member) => member.ready(READY_MS)));
}

export class Region {
  /** Has the certificates and the passwords. */
  readonly folder = temporaryFolder('operations');
  /** The site whose cluster serves the clients. */
  serving: Site;
  other: Site;
  readonly #kvctl = new ResidentKvctl();
  /** Without compaction, the dispatchers would print a warning. */
  readonly #flags: string[] = ['--compact-before-quota'];
  #rootPassword = 'first-of-root';

  private constructor(serving: Site, other: Site) {
    this.serving = serving;
    this.other = other;
  }

  static async create(): Promise<Region> {
    return new Region(await newSite('east'), await newSite('west'));
  }

  /** Starts the primary and its standby. */
  async found(): Promise<void> {
    await this.#certs('ca');
    this.#flags.push(...(await this.#issueCertificates()));
    // The members need a revocation list from the start.
    await this.#certs('client', 'unused');
    const [revocationFlag = ''] = /--client-crl-file \S+/.exec(await this.#revoke('unused')) ?? [];
    this.#flags.push(...revocationFlag.split(' '));
    this.#flags.push(
      `--standby-trusted-ca-file=${this.#file('ca.pem')}`,
      `--standby-cert-file=${this.#file('client-standby.pem')}`,
      `--standby-key-file=${this.#file('client-standby-key.pem')}`,
      '--standby-user=standby',
      `--standby-password-file=${this.#file('password-standby')}`,
    );
    for (const user of USERS) this.#writePassword(user, `first-of-${user}`);
    await this.#start(this.serving, [`--auth-root-password-file=${this.#file('password-root')}`]);
    await this.kvctl('role', 'add', 'app');
    await this.kvctl('role', 'grant-permission', 'app', 'readwrite', 'vienna/', '--prefix');
    for (const user of ['app', 'standby']) {
      await this.kvctl('user', 'add', user, `--new-user-password=first-of-${user}`);
      await this.kvctl('user', 'grant-role', user, user === 'app' ? 'app' : 'root');
    }
    await this.rebuildStandby();
  }

  /** Empties the other site, and waits until it follows the serving one. */
  async rebuildStandby(): Promise<void> {
    await Promise.all(this.other.members.map((member) => member.stop()));
    for (const { options } of this.other.members) rmSync(options.dataDir, { recursive: true });
    await this.#start(this.other, [`--standby-of=${endpointsOf(this.serving)}`]);
    await this.untilFollowing();
  }

  async restartMembers(): Promise<void> {
    for (const member of [...this.serving.members, ...this.other.members]) {
      const code = await member.stop();
      if (code !== 0) throw new Error(`${member.name} exited with ${code}`);
      member.start();
      await member.ready(READY_MS);
    }
    await this.untilFollowing();
  }

  /** Replaces every password and certificate, and revokes the clients' former certificates. */
  async rotateCredentials(): Promise<void> {
    const former = USERS.map((user) => `former-${user}`);
    for (const user of USERS) cpSync(this.#file(`client-${user}.pem`), this.#file(`client-former-${user}.pem`));
    await this.#issueCertificates();
    for (const name of former) await this.#revoke(name);
    for (const user of USERS) {
      const password = `second-of-${user}`;
      this.#writePassword(user, password);
      const args = ['user', 'passwd', user, '--interactive=false'];
      outputOf(await run('kvctl', args, { env: this.#variables(this.serving), stdin: password }));
    }
    this.#rootPassword = 'second-of-root';
    await this.untilFollowing();
  }

  /** Resolves to the milliseconds for which neither cluster served. */
  async switchOver(): Promise<number> {
    return (await this.#takeOver('switchover')).pause_ms;
  }

  /** Resolves to the revision at which the standby continues. */
  async promoteByForce(): Promise<number> {
    return (await this.#takeOver('promote', '--force')).revision;
  }

  async #takeOver(...args: string[]): Promise<{ revision: number; pause_ms: number }> {
    const printed = outputOf(await this.run(this.other, 'standby', ...args, '-w', 'json'));
    [this.serving, this.other] = [this.other, this.serving];
    return JSON.parse(printed);
  }

  /** The leader of the first partition, which carries out the site's part of a switchover. */
  async leaderOf(site: Site): Promise<Member> {
    const printed = outputOf(await this.run(site, 'partition', 'list'));
    const id = /^1, (\w+)/m.exec(printed)?.[1];
    const leader = new RegExp(`${id}, \\w+, ([\\w-]+)`).exec(outputOf(await this.run(site, 'member', 'list')))?.[1];
    return site.members.find(({ name }) => name === leader) ?? Promise.reject(new Error(`no leader in ${printed}`));
  }

  /** Runs a command as root at the serving site, and rejects if it fails. */
  async kvctl(...args: string[]): Promise<string> {
    return outputOf(await this.run(this.serving, ...args));
  }

  /** The tail of each member's log. */
  logs(chars = 2_500): string {
    return this.#members.map(({ name, log }) => `--- ${name}\n${log.slice(-chars)}`).join('\n');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#kvctl.close();
    await Promise.all(this.#members.map((member) => member.kill()));
    removeFolder(this.folder);
  }

  get #members(): Member[] {
    return [...this.serving.members, ...this.other.members];
  }

  /** The current revision of the serving cluster. */
  async revision(): Promise<number> {
    return JSON.parse(await this.kvctl('get', 'none', '-w', 'json')).header.revision;
  }

  /** Waits until the standby is healthy and has reached `revision`. */
  async untilFollowing(revision = 0): Promise<void> {
    let printed = '';
    const isFollowing = async (): Promise<boolean> => {
      const { code, stdout, stderr } = await this.run(this.other, 'standby', 'status');
      printed = stdout + stderr;
      return code === 0 && stdout.includes('following') && Number(/^Revision: (\d+)/m.exec(stdout)?.[1]) >= revision;
    };
    await until('the standby to follow', isFollowing, READY_MS, 500).catch((cause: unknown) => {
      throw new Error(`kvctl standby status prints: ${printed}`, { cause });
    });
  }

  async #start(site: Site, flags: readonly string[]): Promise<void> {
    const names = site.peerPorts.map((_, i) => `${site.name}-${i + 1}`);
    const initialCluster = names.map((name, i) => `${name}=${url(site.peerPorts[i])}`).join();
    site.members = names.map(
      (name, i) =>
        new Member({
          kind: 'hexkeep',
          name,
          clientPort: site.clientPorts[i] as number,
          peerPort: site.peerPorts[i] as number,
          dataDir: this.#file(name),
          initialCluster,
          token: site.name,
          flags: [...this.#flags, ...flags],
          scheme: 'https',
          nodeOptions: [],
        }),
    );
    await startAll(site.members);
  }

  /** Resolves to the members' flags, as the commands print them. */
  async #issueCertificates(): Promise<string[]> {
    for (const user of USERS) await this.#certs('client', user);
    const printed = [await this.#certs('server', '127.0.0.1'), await this.#certs('peer', '127.0.0.1')];
    return printed.flatMap((text) => /^kvd (.*)$/m.exec(text)?.[1]?.split(' ') ?? []);
  }

  #revoke(client: string): Promise<string> {
    return this.#certs('revoke', this.#file(`client-${client}.pem`));
  }

  async #certs(...args: string[]): Promise<string> {
    return outputOf(await this.#kvctl.run(['certs', ...args, '--dir', this.folder]));
  }

  run(site: Site, ...args: string[]): Promise<Outcome> {
    return this.#kvctl.run(args, { env: this.#variables(site) });
  }

  #variables(site: Site): Record<string, string> {
    return {
      KVCTL_ENDPOINTS: endpointsOf(site).join(),
      KVCTL_CACERT: this.#file('ca.pem'),
      KVCTL_CERT: this.#file('client-root.pem'),
      KVCTL_KEY: this.#file('client-root-key.pem'),
      KVCTL_USER: `root:${this.#rootPassword}`,
    };
  }

  #writePassword(user: string, password: string): void {
    writeFileSync(this.#file(`password-${user}`), password, { mode: 0o600 });
  }

  #file(name: string): string {
    return join(this.folder, name);
  }
}
