// A cluster of real processes that is set up, grown and shrunk with the commands of docs/guide/operating.md and security.md.

import { readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { ClusterService } from '../../proto/gen/rpc.js';
import { freePorts } from '../../src/net/free-ports.js';
import { type Outcome, outputOf, ResidentKvctl } from '../kvctl/run.js';
import { removeFolder, temporaryFolder } from '../support/harness/cleanup.js';
import { Member, type MemberOptions } from '../support/harness/member.js';
import { Caller } from '../support/harness/rpc.js';
import { sleep, until } from '../support/harness/wait.js';
import { COMMAND_MS } from './retry.js';

const POLL_MS = 250;
const ROOT_PASSWORD = 'secret-of-root';
const USER = { username: 'app', password: 'secret-of-app' };

/** What an application needs to connect. These are options of the client library. */
export interface Access {
  readonly endpoints: string[];
  readonly tls?: { readonly ca: string; readonly cert: string; readonly key: string };
  readonly credentials?: { readonly username: string; readonly password: string };
}

export interface GuideClusterOptions {
  /** TLS on all ports, a login, and automatic membership. Otherwise members are added with `kvctl member add`. */
  readonly isProduction: boolean;
  /** The prefixes that the application may read and write. */
  readonly prefixes: readonly string[];
  /** Further environment variables for the members. */
  readonly environment: Readonly<Record<string, string>>;
}

type Address = Pick<MemberOptions, 'name' | 'clientPort' | 'peerPort'>;

/** The variables in the lines that a command prints for a shell. */
const variablesIn = (text: string): Record<string, string> =>
  Object.fromEntries([...text.matchAll(/\b((?:ETCD|KVCTL)_\w+)="?([^\s"]+)/g)].map(([, name, value]) => [name, value]));

export class GuideCluster {
  /** Every member that was started, oldest first, including removed ones. */
  readonly members: Member[] = [];
  readonly #options: GuideClusterOptions;
  readonly #folder = temporaryFolder('guide-cluster');
  readonly #kvctl = new ResidentKvctl();
  readonly #flags: string[] = [];
  /** The operator's environment. */
  readonly #variables: Record<string, string> = {};
  #founders: readonly Address[] = [];
  #caller: Caller | undefined;

  constructor(options: GuideClusterOptions) {
    this.#options = options;
  }

  /** Calls the first member as root. */
  get caller(): Caller {
    return this.#caller as Caller;
  }

  /** Has the endpoints of the founders. */
  get access(): Access {
    const endpoints = this.#founders.map(({ clientPort }) => this.#url(clientPort));
    return this.#options.isProduction ? { endpoints, tls: this.#tlsOf('app'), credentials: USER } : { endpoints };
  }

  async found(size: number): Promise<void> {
    const { isProduction, prefixes } = this.#options;
    this.#founders = await this.#newAddresses(size);
    if (isProduction) await this.#secure();
    const initialCluster = this.#founders.map(({ name, peerPort }) => `${name}=${this.#url(peerPort)}`).join();
    const settings = isProduction ? this.#joining(size) : { initialCluster, flags: [] };
    await Promise.all(this.#founders.map((address) => this.#start(address, settings)));
    this.#variables['KVCTL_ENDPOINTS'] = this.access.endpoints.join();
    const root = isProduction ? this.#tlsOf('root') : undefined;
    this.#caller = new Caller((this.members[0] as Member).endpoint, root?.ca, {}, root);
    if (!isProduction) return;
    await this.kvctl('role', 'add', 'app');
    for (const prefix of prefixes) await this.kvctl('role', 'grant-permission', 'app', 'readwrite', prefix, '--prefix');
    await this.kvctl('user', 'add', USER.username, `--new-user-password=${USER.password}`);
    await this.kvctl('user', 'grant-role', USER.username, 'app');
  }

  /** Resolves when the new members are ready. With automatic membership, they all start at once. */
  async grow(count: number): Promise<void> {
    const addresses = await this.#newAddresses(count);
    if (this.#options.isProduction) {
      const settings = this.#joining(this.members.length + count);
      await Promise.all(addresses.map((address) => this.#start(address, settings, count)));
      return;
    }
    for (const address of addresses) {
      const outcome = await this.#changeMembers('add', address.name, `--peer-urls=${this.#url(address.peerPort)}`);
      const printed = variablesIn(outputOf(outcome));
      const initialCluster = printed['ETCD_INITIAL_CLUSTER'] ?? '';
      await this.#start(address, { initialCluster, clusterState: 'existing', flags: [] });
    }
  }

  /** Resolves when the member has left the list, and its process has ended by itself. */
  async remove(member: Member): Promise<void> {
    const outcome = await this.#changeMembers('remove', member.name);
    if (!outcome.stderr.includes('may still be in progress')) outputOf(outcome);
    const isGone = async (): Promise<boolean> => {
      const { members } = await this.caller.unary(ClusterService.memberList, {});
      return member.pid === undefined && members.every(({ name }) => name !== member.name);
    };
    await until(`${member.name} to leave and stop`, isGone, COMMAND_MS, POLL_MS);
  }

  /** Runs a command as root. */
  run(...args: string[]): Promise<Outcome> {
    return this.#kvctl.run(args, { env: this.#variables });
  }

  /** Resolves to the output of a command, and rejects if it fails. */
  async kvctl(...args: string[]): Promise<string> {
    return outputOf(await this.run(...args));
  }

  /** The tail of each member's log. */
  logs(chars = 2_000): string {
    return this.members.map(({ name, log }) => `--- ${name}\n${log.slice(-chars)}`).join('\n');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#kvctl.close();
    this.#caller?.close();
    await Promise.all(this.members.map((member) => member.kill()));
    removeFolder(this.#folder);
  }

  /** Repeats the command only for the error after which the guide says to retry. */
  async #changeMembers(...args: string[]): Promise<Outcome> {
    for (const deadline = performance.now() + COMMAND_MS; ; await sleep(POLL_MS)) {
      const outcome = await this.run('member', ...args);
      if (!outcome.stderr.includes('unhealthy cluster') || performance.now() > deadline) return outcome;
    }
  }

  /** Creates the certificates, and uses the flags and variables that the commands print. */
  async #secure(): Promise<void> {
    const certs = (...args: string[]): Promise<string> => this.kvctl('certs', ...args, '--dir', this.#folder);
    await certs('ca');
    for (const kind of ['server', 'peer']) {
      const [, flags = ''] = /^kvd (.*)$/m.exec(await certs(kind, '127.0.0.1', 'localhost')) ?? [];
      this.#flags.push(...flags.split(' '));
    }
    await certs('client', 'root');
    await certs('client', 'app');
    Object.assign(this.#variables, variablesIn(await certs('client', 'operator')));
    this.#variables['KVCTL_USER'] = `root:${ROOT_PASSWORD}`;
    const passwordFile = join(this.#folder, 'root-password');
    writeFileSync(passwordFile, ROOT_PASSWORD, { mode: 0o600 });
    this.#flags.push(`--auth-root-password-file=${passwordFile}`);
  }

  #tlsOf(client: string): NonNullable<Access['tls']> {
    const read = (name: string): string => readFileSync(join(this.#folder, `${name}.pem`), 'utf8');
    return { ca: read('ca'), cert: read(`client-${client}`), key: read(`client-${client}-key`) };
  }

  #joining(size: number): Pick<MemberOptions, 'initialCluster' | 'flags'> {
    const seeds = this.#founders.map(({ peerPort }) => this.#url(peerPort));
    return { initialCluster: '', flags: [...this.#flags, `--join=${seeds}`, `--bootstrap-expect=${size}`] };
  }

  get #scheme(): 'http' | 'https' {
    return this.#options.isProduction ? 'https' : 'http';
  }

  #url(port: number): string {
    return `${this.#scheme}://127.0.0.1:${port}`;
  }

  async #newAddresses(count: number): Promise<Address[]> {
    const ports = await freePorts(2 * count);
    return Array.from({ length: count }, (_, i) => ({
      name: `node${this.members.length + i + 1}`,
      clientPort: ports[2 * i] as number,
      peerPort: ports[2 * i + 1] as number,
    }));
  }

  /** The cluster admits one member at a time, so the wait grows with the number that start `together`. */
  #start(
    address: Address,
    settings: Pick<MemberOptions, 'initialCluster' | 'clusterState' | 'flags'>,
    together = 1,
  ): Promise<void> {
    const own = { dataDir: join(this.#folder, address.name), token: basename(this.#folder), scheme: this.#scheme };
    const member = new Member({ kind: 'hexkeep', ...address, ...settings, ...own, nodeOptions: [] });
    member.environment = this.#options.environment;
    this.members.push(member);
    member.start();
    return member.ready(together * COMMAND_MS);
  }
}
