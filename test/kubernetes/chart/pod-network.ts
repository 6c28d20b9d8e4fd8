// The pods' network: a bridge in a network namespace without any other link, and one more namespace for each pod.

import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import type { Socket } from 'node:net';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { track } from '../../support/harness/cleanup.js';

const CONNECTOR = fileURLToPath(new URL('connector.mjs', import.meta.url));

export interface Sandbox {
  readonly address: string;
  /** The arguments with which nsenter runs a command in the pod's network namespace. */
  readonly entering: readonly string[];
  close(): void;
}

const entering = ({ pid }: ChildProcess): string[] => [`--target=${pid}`, '--user', '--net', '--preserve-credentials'];

async function ip(holder: ChildProcess, ...commands: string[]): Promise<void> {
  const running = promisify(execFile)('nsenter', [...entering(holder), 'ip', '-batch', '-']);
  running.child.stdin?.end(`${commands.join('\n')}\n`);
  await running;
}

export class PodNetwork {
  readonly #connector: ChildProcess;
  readonly #responses = new EventEmitter();
  #requests = 0;
  #lastHost = 1;

  static async create(): Promise<PodNetwork> {
    const args = ['--map-root-user', '--net', process.execPath, CONNECTOR];
    const connector = spawn('unshare', args, { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] });
    track(connector);
    await Promise.race([once(connector, 'message'), once(connector, 'exit')]);
    if (connector.exitCode !== null) throw new Error('this test needs user and network namespaces');
    // Without an address of its own, the bridge would change its address as pods come and go.
    const bridge = 'link add name pods address 02:00:00:00:00:01 type bridge';
    await ip(connector, bridge, 'address add 10.78.0.1/24 dev pods', 'link set pods up', 'link set lo up');
    return new PodNetwork(connector);
  }

  private constructor(connector: ChildProcess) {
    this.#connector = connector;
    connector.on('message', ({ id, error }: { id: number; error?: string }, socket) =>
      this.#responses.emit(String(id), socket, error),
    );
  }

  /** No address is used twice, so a pod that is recreated has a new one. */
  async addPod(): Promise<Sandbox> {
    const host = ++this.#lastHost;
    const address = `10.78.0.${host}`;
    const args = [...entering(this.#connector), 'unshare', '--net', 'sh', '-c', 'echo; exec cat'];
    const holder = spawn('nsenter', args, { stdio: ['pipe', 'pipe', 'inherit'] });
    track(holder);
    await once(holder.stdout, 'data');
    const pair = `link add name pod${host} type veth peer name eth0 netns ${holder.pid}`;
    await ip(this.#connector, pair, `link set pod${host} master pods up`);
    await ip(holder, `address add ${address}/24 dev eth0`, 'link set eth0 up', 'link set lo up');
    return { address, entering: entering(holder), close: () => void holder.kill('SIGKILL') };
  }

  async connect(host: string, port: number): Promise<Socket> {
    const id = ++this.#requests;
    this.#connector.send({ id, host, port });
    const [socket, error] = (await once(this.#responses, String(id))) as [Socket | undefined, string | undefined];
    if (socket === undefined) throw new Error(error);
    return socket;
  }

  close(): void {
    this.#connector.kill('SIGKILL');
  }
}
