// A Kubernetes API server, controller manager and scheduler as real processes on loopback. Pods stay pending unless a
// test adds nodes (test/kubernetes/fake-nodes.ts).

import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { freePorts } from '../../src/net/free-ports.js';
import { removeFolder, temporaryFolder, track } from '../support/harness/cleanup.js';
import { until } from '../support/harness/wait.js';
import { programPath } from '../support/third-party-programs.js';

const START_MS = 120_000;
const LOG_CHARS_MAX = 20_000;
/** The default of 20 requests a second would make the clients, not the store, the limit of a large deployment. */
const CLIENT_RATE = ['--kube-api-qps=200', '--kube-api-burst=400'];

/** A running program and the tail of its output. */
export class Program {
  readonly #child: ChildProcess;
  #log = '';

  constructor(path: string, args: readonly string[]) {
    this.#child = spawn(path, args, { stdio: ['ignore', 'ignore', 'pipe'] });
    track(this.#child);
    this.#child.stderr?.on('data', (chunk: Buffer) => {
      this.#log = (this.#log + chunk.toString()).slice(-LOG_CHARS_MAX);
    });
  }

  get isRunning(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null;
  }

  get log(): string {
    return this.#log;
  }

  async kill(): Promise<void> {
    if (!this.isRunning) return;
    this.#child.kill('SIGKILL');
    await once(this.#child, 'exit');
  }
}

export class ControlPlane {
  readonly #folder = temporaryFolder('kubernetes');
  readonly #port: number;
  readonly #token = randomUUID();
  readonly #programs: Program[] = [];

  static async create(): Promise<ControlPlane> {
    const [port = 0] = await freePorts(1);
    return new ControlPlane(port);
  }

  private constructor(port: number) {
    this.#port = port;
    const token = this.#token;
    const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
    const cluster = { server: `https://127.0.0.1:${port}`, 'certificate-authority': this.#path('apiserver.crt') };
    const kubeconfig = {
      apiVersion: 'v1',
      kind: 'Config',
      clusters: [{ name: 'test', cluster }],
      users: [{ name: 'admin', user: { token } }],
      contexts: [{ name: 'test', context: { cluster: 'test', user: 'admin' } }],
      'current-context': 'test',
    };
    writeFileSync(this.#path('accounts.key'), privateKey.export({ type: 'pkcs1', format: 'pem' }));
    writeFileSync(this.#path('tokens.csv'), `${token},admin,admin,system:masters\n`);
    writeFileSync(this.#path('kubeconfig'), JSON.stringify(kubeconfig));
  }

  /** Starts an API server on the store at `endpoints`, always on the same port, and waits until it is ready. */
  async startApiServer(endpoints: readonly string[], flags: readonly string[] = []): Promise<Program> {
    const server = this.#start('kube-apiserver', [
      `--etcd-servers=${endpoints.map((endpoint) => `http://${endpoint}`).join(',')}`,
      '--bind-address=127.0.0.1',
      '--advertise-address=127.0.0.1',
      // The default reconciler rejects a loopback address.
      '--endpoint-reconciler-type=none',
      `--secure-port=${this.#port}`,
      `--cert-dir=${this.#folder}`,
      `--token-auth-file=${this.#path('tokens.csv')}`,
      `--service-account-key-file=${this.#path('accounts.key')}`,
      `--service-account-signing-key-file=${this.#path('accounts.key')}`,
      `--service-account-issuer=https://127.0.0.1:${this.#port}`,
      '--service-cluster-ip-range=10.96.0.0/24',
      ...flags,
    ]);
    const isReady = async (): Promise<boolean> => {
      if (!server.isRunning) throw new Error(`kube-apiserver exited:\n${server.log}`);
      return (await this.kubectl('get', '--raw=/readyz').catch(() => '')) === 'ok';
    };
    await until('kube-apiserver to be ready', isReady, START_MS, 500);
    return server;
  }

  startControllerManager(flags: readonly string[] = []): Program {
    return this.#start('kube-controller-manager', [
      `--kubeconfig=${this.#path('kubeconfig')}`,
      `--service-account-private-key-file=${this.#path('accounts.key')}`,
      '--secure-port=0',
      `--flex-volume-plugin-dir=${this.#path('volume-plugins')}`,
      // By default it exits if the only API server is down for 10 s, which a restart on a busy machine can take.
      '--leader-elect-renew-deadline=120s',
      '--leader-elect-lease-duration=150s',
      ...CLIENT_RATE,
      ...flags,
    ]);
  }

  startScheduler(): Program {
    return this.#start('kube-scheduler', [
      `--kubeconfig=${this.#path('kubeconfig')}`,
      '--secure-port=0',
      ...CLIENT_RATE,
    ]);
  }

  /** What a client needs to reach the API server, once that has started. */
  get access(): { readonly port: number; readonly ca: Buffer; readonly token: string } {
    return { port: this.#port, ca: readFileSync(this.#path('apiserver.crt')), token: this.#token };
  }

  /** Resolves to kubectl's output. */
  async kubectl(...args: string[]): Promise<string> {
    const flags = [`--kubeconfig=${this.#path('kubeconfig')}`, `--cache-dir=${this.#path('cache')}`];
    const { stdout } = await promisify(execFile)(programPath('kubectl'), [...flags, ...args], { timeout: 60_000 });
    return stdout.trim();
  }

  async close(): Promise<void> {
    await Promise.all(this.#programs.map((program) => program.kill()));
    removeFolder(this.#folder);
  }

  #path(name: string): string {
    return join(this.#folder, name);
  }

  #start(name: `kube-${'apiserver' | 'controller-manager' | 'scheduler'}`, args: readonly string[]): Program {
    const program = new Program(programPath(name), args);
    this.#programs.push(program);
    return program;
  }
}
