// Replays the Dockerfile without a container engine, and runs the result in namespaces. This machine's /usr and Node.js
// stand in for the base image. It needs root, because the containers run as real unprivileged users.

import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, copyFileSync, cpSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join, posix } from 'node:path';
import { promisify } from 'node:util';
import { track } from '../support/harness/cleanup.js';
import { ROOT } from '../support/harness/paths.js';
import { read } from './compose-file.js';
import { instructionsOf } from './dockerfile.js';

const output = promisify(execFile);

export const canReplay = process.platform === 'linux' && process.getuid?.() === 0;

/** The paths that .dockerignore allows. */
export const contextPaths = (): string[] =>
  read('.dockerignore')
    .split('\n')
    .filter((line) => line.startsWith('!'))
    .map((line) => line.slice(1));

/** Runs the stage "build" in `folder`. It is not isolated, so that npm finds this machine's registry. */
async function replayBuild(folder: string): Promise<void> {
  let workdir = folder;
  for (const { name, rest } of instructionsOf('build')) {
    if (name === 'WORKDIR') {
      workdir = join(folder, rest);
      mkdirSync(workdir, { recursive: true });
    } else if (name === 'COPY') {
      const sources = rest.split(' ').slice(0, -1);
      for (const path of sources.includes('.') ? contextPaths() : sources)
        cpSync(join(ROOT, path), join(workdir, path), {
          recursive: true,
          filter: (file) => !file.endsWith('.test.ts'),
        });
    } else if (name === 'RUN') {
      // With this umask, the image's user can read only what the Dockerfile makes readable.
      await output('sh', ['-c', `umask 077; ${rest}`], { cwd: workdir, env: { ...process.env, NODE_ENV: undefined } });
    } else throw new Error(`the replay does not support ${name} in the stage "build"`);
  }
}

function layOutBase(root: string): void {
  for (const path of ['usr', 'local/bin', 'etc', 'proc', 'dev', 'tmp'])
    mkdirSync(join(root, path), { recursive: true });
  for (const path of ['bin', 'lib', 'lib64']) symlinkSync(`usr/${path}`, join(root, path));
  chmodSync(join(root, 'tmp'), 0o1777);
  copyFileSync(process.execPath, join(root, 'local/bin/node'));
  writeFileSync(join(root, 'etc/passwd'), 'root:x:0:0::/root:/bin/sh\nnode:x:1000:1000::/home/node:/bin/sh\n');
  writeFileSync(join(root, 'etc/group'), 'root:x:0:\nnode:x:1000:\n');
}

export interface RunOptions {
  /** The process whose network namespace the container shares. Default: a new one, without any link. */
  readonly network?: ChildProcess;
  /** The folders of this machine, by their paths in the container. */
  readonly volumes?: Readonly<Record<string, string>>;
  readonly env?: Readonly<Record<string, string>>;
  readonly user?: string;
}

export class Image {
  readonly root: string;
  /** The last value of each instruction that only configures containers. */
  readonly config = new Map([
    ['USER', '0:0'],
    ['WORKDIR', '/'],
  ]);
  readonly #env = ['PATH=/usr/local/bin:/usr/bin'];

  private constructor(root: string) {
    this.root = root;
  }

  /** Builds the default target in `folder`. */
  static async build(folder: string): Promise<Image> {
    const [stage, image] = [join(folder, 'stage'), new Image(join(folder, 'root'))];
    await replayBuild(stage);
    layOutBase(image.root);
    for (const { name, rest } of instructionsOf()) {
      if (name === 'COPY') await image.#copy(stage, rest);
      else if (name === 'RUN') await image.output(['sh', '-c', rest]);
      else if (name === 'ENV') image.#env.push(rest);
      else image.config.set(name, rest);
      if (name === 'WORKDIR') mkdirSync(join(image.root, rest), { recursive: true });
    }
    return image;
  }

  async #copy(stage: string, rest: string): Promise<void> {
    const [from, ...paths] = rest.split(' ');
    if (from !== '--from=build') throw new Error(`the replay does not support COPY ${rest}`);
    const target = join(this.root, posix.resolve(this.config.get('WORKDIR') ?? '/', paths.pop() ?? ''));
    mkdirSync(dirname(target), { recursive: true });
    await output('cp', ['-a', ...paths.map((path) => join(stage, path)), target]);
  }

  /** The JSON list of ENTRYPOINT, CMD or HEALTHCHECK. */
  words(name: string): string[] {
    return JSON.parse(/\[.*\]$/.exec(this.config.get(name) ?? '')?.[0] ?? '[]');
  }

  /** Creates a volume as Docker does: with the owner and the mode of the image's folder. */
  async createVolume(path: string): Promise<void> {
    await output('cp', ['-a', join(this.root, this.config.get('VOLUME') ?? ''), path]);
  }

  #command(words: readonly string[], { network, volumes = {}, env = {}, user }: RunOptions): [string, string[]] {
    for (const path of Object.keys(volumes)) mkdirSync(join(this.root, path), { recursive: true });
    const script = [
      `set -e; cd '${this.root}'`,
      'mount --bind -o ro /usr usr; mount --bind local usr/local; mount -t proc proc proc; mount --rbind /dev dev',
      ...Object.entries(volumes).map(([path, folder]) => `mount --bind '${folder}' '.${path}'`),
      `exec chroot --userspec=${user ?? this.config.get('USER')} --groups= . "$@"`,
    ].join('\n');
    const variables = [...this.#env, ...Object.entries(env).map((pair) => pair.join('='))];
    const inside = ['/usr/bin/env', '-i', '-C', this.config.get('WORKDIR') ?? '/', ...variables, ...words];
    const mounted = ['--mount', '--propagation=private', 'sh', '-c', script, 'sh', ...inside];
    if (network === undefined) return ['unshare', ['--net', ...mounted]];
    return ['nsenter', [`--target=${network.pid}`, '--net', 'unshare', ...mounted]];
  }

  /** Runs a command in a container. Rejects unless it exits with 0. */
  async output(words: readonly string[], options: RunOptions = {}): Promise<string> {
    return (await output(...this.#command(words, options))).stdout;
  }

  /** Starts a container, whose command is the returned process. */
  start(words: readonly string[], options: RunOptions): ChildProcess {
    const child = spawn(...this.#command(words, options), { stdio: ['ignore', 'ignore', 'pipe'] });
    track(child);
    return child;
  }
}

async function holdNetwork(): Promise<ChildProcess> {
  const holder = spawn('unshare', ['--net', 'sh', '-c', 'echo; exec cat'], { stdio: ['pipe', 'pipe', 'inherit'] });
  track(holder);
  await once(holder.stdout, 'data');
  return holder;
}

async function ip({ pid }: ChildProcess, ...commands: string[]): Promise<void> {
  for (const command of commands) await output('nsenter', [`--target=${pid}`, '--net', 'ip', ...command.split(' ')]);
}

/**
 * Connects one network namespace for each host to a private bridge, and puts their names in the image's /etc/hosts.
 * Resolves to the processes that hold the namespaces, including "bridge". The caller must end them.
 */
export async function createNetwork(image: Image, hosts: readonly string[]): Promise<Map<string, ChildProcess>> {
  const bridge = await holdNetwork();
  await ip(bridge, 'link add name compose type bridge', 'link set compose up');
  const holders = new Map([['bridge', bridge]]);
  const lines = ['127.0.0.1 localhost'];
  for (const [i, host] of hosts.entries()) {
    const [holder, address] = [await holdNetwork(), `10.79.0.${i + 1}`];
    await ip(
      bridge,
      `link add name h${i} type veth peer name eth0 netns ${holder.pid}`,
      `link set h${i} master compose up`,
    );
    await ip(holder, `address add ${address}/24 dev eth0`, 'link set eth0 up', 'link set lo up');
    holders.set(host, holder);
    lines.push(`${address} ${host}`);
  }
  writeFileSync(join(image.root, 'etc/hosts'), `${lines.join('\n')}\n`);
  return holders;
}
