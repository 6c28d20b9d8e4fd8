// One container of a pod: its command as process 1 under bubblewrap, with its environment and the pod's user.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { track } from '../../support/harness/cleanup.js';
import { programPath } from '../../support/third-party-programs.js';
import type { Container, Pod } from './objects.js';

const PATH = '/usr/local/bin:/usr/bin';

function fieldOf({ metadata, spec }: Pod, path: string): string {
  const label = /^metadata\.labels\['(.+)'\]$/.exec(path)?.[1];
  if (label !== undefined) return metadata.labels?.[label] ?? '';
  const value = { 'metadata.name': metadata.name, 'spec.nodeName': spec.nodeName }[path];
  if (value === undefined) throw new Error(`the stand-in for the kubelet does not support the field ${path}`);
  return value;
}

/** The arguments for bubblewrap that follow the mounts. `inherited` has the variables that every container gets. */
export function processArguments(pod: Pod, container: Container, inherited: Record<string, string>): string[] {
  if (container.lifecycle ?? container.envFrom)
    throw new Error('the stand-in for the kubelet supports neither hooks nor envFrom');
  const env = new Map(Object.entries({ PATH, ...inherited }));
  const expand = (word: string): string => word.replace(/\$\((\w+)\)/g, (all, name: string) => env.get(name) ?? all);
  for (const { name, value = '', valueFrom } of container.env ?? [])
    env.set(name, valueFrom === undefined ? expand(value) : fieldOf(pod, valueFrom.fieldRef.fieldPath));
  const { runAsUser, runAsGroup } = pod.spec.securityContext;
  return [
    ...(container.securityContext.readOnlyRootFilesystem === true ? ['--remount-ro', '/'] : []),
    ...['--unshare-user', '--uid', String(runAsUser), '--gid', String(runAsGroup), '--cap-drop', 'ALL'],
    ...['--unshare-uts', '--hostname', pod.spec.hostname, '--as-pid-1'],
    ...[...env].flatMap((variable) => ['--setenv', ...variable]),
    ...[...container.command, ...(container.args ?? [])].map(expand),
  ];
}

export class ContainerProcess {
  /** Resolves to the exit code. */
  readonly exited: Promise<number | null>;
  readonly #pid: Promise<number | undefined>;
  #isRunning = true;

  /** `entering` has the arguments for nsenter, and `args` those for bubblewrap. */
  constructor(entering: readonly string[], args: readonly string[], onOutput: (text: string) => void) {
    const child = spawn('nsenter', [...entering, programPath('bwrap'), '--info-fd', '3', ...args], {
      stdio: ['ignore', 'pipe', 'pipe', 'pipe'],
    });
    track(child);
    for (const stream of [child.stdout, child.stderr]) stream?.setEncoding('utf8').on('data', onOutput);
    // Bubblewrap does not pass signals on, so they go to its child.
    this.#pid = text(child.stdio[3] as Readable).then((info) => (JSON.parse(info || '{}') as Info)['child-pid']);
    this.exited = once(child, 'close').then(() => {
      this.#isRunning = false;
      return child.exitCode;
    });
  }

  get isRunning(): boolean {
    return this.#isRunning;
  }

  async signal(signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    const pid = await this.#pid;
    try {
      if (this.#isRunning && pid !== undefined) process.kill(pid, signal);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
    }
  }
}

type Info = { readonly 'child-pid'?: number };
