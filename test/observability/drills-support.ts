// The setting of a drill: three members with faulty disks and links, a light load, and Prometheus.

import { once } from 'node:events';
import { connect } from 'node:http2';
import { expect } from 'vitest';
import { RealCluster } from '../../jepsen-lite/real/cluster.js';
import { diskShim, ShimDisk } from '../../jepsen-lite/real/disk/shim.js';
import { WatchRequest, WatchService } from '../../proto/gen/rpc.js';
import { prefixEnd } from '../../proto/slots.js';
import { Client } from '../../src/client/index.js';
import { type Outcome, run } from '../kvctl/run.js';
import { sleep, until } from '../support/harness/wait.js';
import { Prometheus } from './prometheus.js';

interface Finding {
  readonly check: string;
  readonly severity: string;
  readonly summary: string;
  readonly cause: string;
  readonly members: readonly string[];
}

const WARM_UP_WRITES = 20;
const TIMEOUT_MS = 60_000;
/** The doctor's window is at most 20 s. */
const DOCTOR_TIMEOUT_MS = 25_000;
const DOCTOR_INTERVAL_MS = 1_500;
/** These report the effect on clients, which any of the faults may have. */
const SYMPTOM_ALERTS = /Burn$/;
const SYMPTOM_CHECK = 'slow-requests';

export class Drill {
  readonly cluster: RealCluster;
  prometheus!: Prometheus;
  readonly #closers: (() => unknown)[] = [];
  #login: string[] = [];
  #isOver = false;

  private constructor(cluster: RealCluster) {
    this.cluster = cluster;
  }

  static async start(flags: readonly string[] = []): Promise<Drill> {
    const shim = await diskShim();
    if (!shim.ok) throw new Error(shim.why);
    const disk = (dataDir: string, file: string): ShimDisk => new ShimDisk(shim.library, dataDir, file);
    const drill = new Drill(await RealCluster.create({ network: 'proxies', flags, disk }));
    try {
      await drill.#start();
      return drill;
    } catch (error) {
      await drill[Symbol.asyncDispose]();
      throw error;
    }
  }

  async #start(): Promise<void> {
    const { cluster } = this;
    await Promise.all(cluster.names.map((name) => cluster.start(name)));
    const isReady = (address: string): Promise<boolean> =>
      fetch(`http://${address}/readyz`).then(
        ({ ok }) => ok,
        () => false,
      );
    for (const address of this.#endpoints)
      await until(`${address} to be ready`, () => isReady(address), TIMEOUT_MS, 200);
    // The first requests are slow, which in Prometheus's shortened time would be minutes of slowness.
    const client = this.client('n1');
    for (let i = 0; i < WARM_UP_WRITES; i++) await client.kv.put('background/key', 'value');
    this.#startLoad();
    this.prometheus = await Prometheus.start({ targets: this.#endpoints });
    this.#closers.push(() => this.prometheus.close());
  }

  #startLoad(user?: string): void {
    const client = this.client('n1', user);
    this.repeat(100, async () => {
      if (user === undefined && this.#login.length > 0) return;
      await client.kv.put('background/key', 'value');
      await client.kv.get('background/key');
    });
  }

  get #endpoints(): string[] {
    return this.cluster.names.map((name) => this.cluster.network.clientAddress(name));
  }

  /** A user's password is its name. */
  client(member: string, user?: string): Client {
    const login = user === undefined ? {} : { credentials: { username: user, password: user } };
    const client = new Client({
      endpoints: [this.cluster.network.clientAddress(member)],
      callTimeoutMs: TIMEOUT_MS,
      ...login,
    });
    this.#closers.push(() => client.close());
    return client;
  }

  /** Runs `work` until the drill ends. Failures are ignored, since faults cause them. */
  repeat(pauseMs: number, work: () => Promise<unknown>): void {
    void (async () => {
      while (!this.#isOver) {
        await work().catch(() => {});
        await sleep(pauseMs);
      }
    })();
  }

  /** The background load continues as root. */
  async enableAuth(names: readonly string[]): Promise<void> {
    const { users, roles } = this.client('n1');
    for (const name of ['root', ...names]) {
      await users.add(name, name);
      await roles.add(name);
      await roles.grant(name, 'readwrite', { key: '\0', rangeEnd: '\0' });
      await users.grantRole(name, name);
    }
    this.#login = ['--user=root:root'];
    await users.enable();
    this.#startLoad('root');
  }

  /** Opens a watch whose responses are never read. Resolves to the client's address. */
  async stalledWatch(member: string, prefix: string): Promise<string> {
    const session = connect(`http://${this.cluster.network.clientAddress(member)}`).on('error', () => {});
    this.#closers.push(() => session.destroy());
    const headers = {
      ':method': 'POST',
      ':path': WatchService.watch.path,
      'content-type': 'application/grpc',
      te: 'trailers',
    };
    const stream = session.request(headers).on('error', () => {});
    const key = Buffer.from(prefix);
    const message = WatchRequest.encode({ createRequest: { key, rangeEnd: prefixEnd(key) } });
    const frameHeader = Buffer.alloc(5);
    frameHeader.writeUInt32BE(message.length, 1);
    stream.write(Buffer.concat([frameHeader, message]));
    await once(stream, 'response');
    return `${session.socket.localAddress}:${session.socket.localPort}`;
  }

  kvctl(...args: string[]): Promise<Outcome> {
    return run('kvctl', [`--endpoints=${this.#endpoints.join()}`, ...this.#login, ...args], { isLasting: true });
  }

  /** Waits until the alert fires `count` times, and returns the members that it names. */
  async membersWithAlert(name: string, count = 1): Promise<string[]> {
    const firing = async () => {
      const alerts = await this.prometheus.untilFiring(name);
      return alerts.length >= count && alerts;
    };
    const instances = (await until(`${count} of ${name}`, firing, TIMEOUT_MS, 250)).map(
      ({ labels }) => labels['instance'],
    );
    return this.cluster.names.filter((member) => instances.includes(this.cluster.network.clientAddress(member)));
  }

  /** The alerts that have fired at any time and name a cause. */
  async causeAlerts(): Promise<string[]> {
    return (await this.prometheus.everFired()).filter((name) => !SYMPTOM_ALERTS.test(name));
  }

  /** Runs the doctor until it finds these causes, each given as `check members`. It must never report another. */
  expectCauses(...expected: string[]): Promise<Finding[]> {
    const probe = async (): Promise<Finding[] | false> => {
      const { code, stdout, stderr } = await this.kvctl('doctor', '-w', 'json');
      expect([stderr, typeof code]).toEqual(['', 'number']);
      const { findings } = JSON.parse(stdout) as { findings: Finding[] };
      const causes = findings.filter(({ check, severity }) => severity !== 'note' && check !== SYMPTOM_CHECK);
      const found = causes.map(({ check, members }) => [check, ...members].join(' '));
      expect(expected, stdout).toEqual(expect.arrayContaining(found));
      if (found.length < expected.length) return false;
      expect([found, code]).toEqual([expected, 6]);
      return causes;
    };
    return until(`the doctor to find ${expected.join()}`, probe, DOCTOR_TIMEOUT_MS, DOCTOR_INTERVAL_MS);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isOver = true;
    for (const close of this.#closers) await close();
    await this.cluster.close();
  }
}
