// A control-plane machine without a container engine. It has its own network namespace, which reaches no other
// machine, and its own /etc/kubernetes and /var/lib. Bubblewrap runs programs on it, and in the pod's view of the image.

import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { dirname, join, posix } from 'node:path';
import { promisify } from 'node:util';
import { parse } from 'yaml';
import { instructionsOf } from '../deploy/dockerfile.js';
import { Program } from '../recovery/control-plane.js';
import { track } from '../support/harness/cleanup.js';
import { ROOT } from '../support/harness/paths.js';
import { until } from '../support/harness/wait.js';
import { programPath } from '../support/third-party-programs.js';

const PROBES = ['startupProbe', 'livenessProbe', 'readinessProbe'] as const;
const COMMAND_MS = 240_000;
const HOST_PATH = '/usr/sbin:/usr/bin';
/** The state of a listening socket in /proc/net/tcp. */
const LISTENING = / 0A /;

interface Probe {
  readonly httpGet: { readonly host: string; readonly path: string; readonly port: string | number };
}

interface Container extends Record<(typeof PROBES)[number], Probe> {
  readonly image: string;
  readonly command: string[];
  readonly ports?: { readonly name: string; readonly containerPort: number }[];
  readonly volumeMounts: { readonly name: string; readonly mountPath: string }[];
}

export interface Pod {
  readonly metadata: { name: string };
  readonly spec: {
    readonly containers: [Container];
    readonly volumes: { readonly name: string; readonly hostPath: { readonly path: string } }[];
  };
}

/** A root file system with only the system's programs and libraries. */
const SANDBOX = [
  ...['/usr', '/bin', '/lib', '/lib64'].flatMap((path) => ['--ro-bind-try', path, path]),
  ...['--unshare-pid', '--die-with-parent', '--proc', '/proc', '--dev', '/dev', '--tmpfs', '/tmp', '--clearenv'],
];

const output = async (file: string, args: readonly string[]): Promise<string> =>
  (await promisify(execFile)(file, args, { timeout: COMMAND_MS })).stdout.trim();

/** Runs the instructions of a Dockerfile target on this checkout's build. Resolves to bubblewrap's arguments for it. */
export async function layOutImage(target: string, folder: string): Promise<string[]> {
  mkdirSync(folder);
  const files = [...SANDBOX, '--bind', folder, '/usr/local/bin', '--ro-bind', process.execPath, '/usr/local/bin/node'];
  let workdir = '/';
  for (const { name, rest } of instructionsOf(target)) {
    if (name === 'WORKDIR') workdir = rest;
    if (name === 'ENV') files.push('--setenv', ...rest.split('='));
    if (name === 'RUN') await output(programPath('bwrap'), [...files, '/bin/sh', '-c', `PATH=${HOST_PATH}; ${rest}`]);
    if (name !== 'COPY') continue;
    const [destination = '', ...sources] = rest.split(' ').slice(1).reverse();
    for (const source of sources) {
      const path = posix.join(workdir, destination, destination.endsWith('/') ? posix.basename(source) : '');
      files.push('--ro-bind', join(ROOT, posix.relative('/build', source)), path);
    }
  }
  // Only the image's commands are on the path, because this machine has etcd's too.
  return [...files, '--chdir', workdir, '--setenv', 'PATH', '/usr/local/bin'];
}

/** Starts a process that holds new namespaces. It ends with this process, when its standard input closes. */
async function holdNamespaces(): Promise<ChildProcess> {
  const child = spawn('unshare', ['--map-root-user', '--net', 'sh', '-c', 'echo; exec cat'], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  track(child);
  await Promise.race([once(child.stdout, 'data'), once(child, 'exit')]);
  if (child.exitCode !== null) throw new Error('this test needs user and network namespaces');
  return child;
}

const entering = ({ pid }: ChildProcess): string[] => [`--target=${pid}`, '--user', '--net', '--preserve-credentials'];

export class Host {
  readonly name = 'cp1';
  readonly address = '10.77.0.1';
  readonly #folder: string;
  readonly #holder: ChildProcess;
  readonly #image: readonly string[];

  /** `image` comes from `layOutImage`. */
  static async create(folder: string, image: readonly string[]): Promise<Host> {
    const holder = await holdNamespaces();
    const host = new Host(folder, holder, image);
    const ip = (words: string): Promise<string> => output('nsenter', [...entering(holder), 'ip', ...words.split(' ')]);
    // Both ends of the link stay in the namespace.
    await ip('link add name eth0 type veth peer name eth1');
    await ip(`address add ${host.address}/24 dev eth0`);
    for (const link of ['lo', 'eth0', 'eth1']) await ip(`link set ${link} up`);
    // kubeadm needs a default route to choose its default address.
    await ip('route add default dev eth0');
    return host;
  }

  private constructor(folder: string, holder: ChildProcess, image: readonly string[]) {
    this.#folder = join(folder, this.name);
    this.#holder = holder;
    this.#image = image;
    for (const path of ['/etc/kubernetes', '/var/lib/etcd'])
      mkdirSync(this.path(path), { recursive: true, mode: 0o700 });
  }

  /** Where a file of this machine is in the test's folder. */
  path(path: string): string {
    return join(this.#folder, path);
  }

  manifest(component = 'etcd'): Pod {
    return parse(readFileSync(this.path(`/etc/kubernetes/manifests/${component}.yaml`), 'utf8')) as Pod;
  }

  /** Runs a program of the machine, and resolves to its output. */
  run(...command: string[]): Promise<string> {
    return output('nsenter', this.#onHost(command));
  }

  start(...command: string[]): Program {
    return new Program('nsenter', this.#onHost(command));
  }

  /** Runs a command as `kubectl exec` would in the etcd pod, and resolves to its output. */
  exec(...command: string[]): Promise<string> {
    return output('nsenter', this.#inPod(command));
  }

  /** Runs the command of the etcd manifest as the kubelet would. */
  startPod(): Program {
    return new Program('nsenter', this.#inPod(this.manifest().spec.containers[0].command));
  }

  /** Whether all probes of the etcd manifest succeed. */
  passesProbes(): Promise<boolean> {
    const [container] = this.manifest().spec.containers;
    const urls = PROBES.map((probe) => {
      const { host, port, path } = container[probe].httpGet;
      return `http://${host}:${container.ports?.find(({ name }) => name === port)?.containerPort ?? port}${path}`;
    });
    return this.run('curl', '--fail', '--fail-early', '--max-time', '15', ...urls).then(
      () => true,
      () => false,
    );
  }

  /** Kills the machine's only server. It exits after bubblewrap does, so this also waits until its ports are free. */
  async stop(server: Program): Promise<void> {
    await server.kill();
    const sockets = (): string =>
      ['tcp', 'tcp6']
        .map((name) => `/proc/${this.#holder.pid}/net/${name}`)
        .filter(existsSync)
        .map((file) => readFileSync(file, 'utf8'))
        .join('');
    await until('the ports to be free', () => !LISTENING.test(sockets()));
  }

  close(): void {
    this.#holder.kill('SIGKILL');
  }

  #onHost([program = '', ...args]: readonly string[]): string[] {
    const folders = ['/etc', '/var'].flatMap((path) => ['--bind', this.path(path), path]);
    const tools = program.startsWith('/') ? ['--ro-bind', dirname(program), dirname(program)] : [];
    const identity = ['--unshare-uts', '--hostname', this.name, '--setenv', 'PATH', HOST_PATH];
    return this.#sandboxed([...SANDBOX, ...folders, ...tools, ...identity, program, ...args]);
  }

  #inPod(command: readonly string[]): string[] {
    const { containers, volumes } = this.manifest().spec;
    const mounts = containers[0].volumeMounts.flatMap(({ name, mountPath }) => {
      const source = volumes.find((volume) => volume.name === name)?.hostPath.path ?? '';
      return ['--bind', this.path(source), mountPath];
    });
    return this.#sandboxed([...this.#image, ...mounts, '--as-pid-1', ...command]);
  }

  #sandboxed(args: readonly string[]): string[] {
    return [...entering(this.#holder), programPath('bwrap'), ...args];
  }
}
