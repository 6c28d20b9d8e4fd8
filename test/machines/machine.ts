// A machine that differs from the one that runs the tests. It has its own network, mounts, host name and processes, so
// programs may use their default ports there, reach nothing outside, and end with it. It needs root.

import { type ChildProcess, spawn } from 'node:child_process';
import { realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect } from 'vitest';
import { track } from '../support/harness/cleanup.js';
import { ROOT } from '../support/harness/paths.js';
import { LONG_WAIT, until } from '../support/harness/wait.js';

export const IS_ROOT = process.getuid?.() === 0;

/** The addresses of the interface `eth0`, whose other end is in the machine too. */
export const IPV4 = '198.51.100.1';
export const IPV6 = '2001:db8::1';
export const LINK_LOCAL = 'fe80::1';

/** The hosts file of Debian, Fedora and Docker, with which the C library returns ::1 first. */
export const STOCK_HOSTS = '127.0.0.1 localhost\n::1 localhost ip6-localhost ip6-loopback\n';

/** `ipv6` keeps 127.0.0.1 on loopback, as IPv6-only hosts and pods do. `ipv4` has a kernel without IPv6. */
export type Stack = 'dual' | 'ipv4' | 'ipv6';

export interface Traits {
  /** Default: dual. */
  readonly stack?: Stack;
  /** The text of /etc/hosts. There is no name server. The default is STOCK_HOSTS with the machine's own name. */
  readonly hosts?: string;
  /** Default: root. The user with ID 1000 is in /etc/passwd, and others are not. */
  readonly uid?: number;
  /** The user's folder, in which commands start. It must be below /run. */
  readonly folder?: string;
  /** Shell commands that root runs last, in the user's folder. */
  readonly setUp?: string;
  /** Shell commands that the user's shell runs before each command. */
  readonly profile?: string;
}

const HOST_NAME = 'workstation';
const HOME = '/run/home';
const SYSTEM_PATH = '/usr/local/bin:/usr/bin:/bin:/usr/sbin:/sbin';
const NODE_PREFIX = dirname(dirname(realpathSync(process.execPath)));

export const quoted = (text: string): string => `'${text.replaceAll("'", "'\\''")}'`;

const ADD_IPV4 = `ip address add ${IPV4}/24 dev eth0`;
const ADD_IPV6 = `ip address add ${IPV6}/64 dev eth0 nodad; ip address add ${LINK_LOCAL}/64 dev eth0 nodad`;
const NETWORKS: Readonly<Record<Stack, string>> = {
  dual: `${ADD_IPV4}; ${ADD_IPV6}`,
  ipv4: `${ADD_IPV4}; echo 1 > /proc/sys/net/ipv6/conf/all/disable_ipv6
    cc -o /run/without-ipv6 ${quoted(join(ROOT, 'test', 'machines', 'without-ipv6.c'))}`,
  ipv6: ADD_IPV6,
};

/** A new /run also hides the sockets of the name services. Node.js may be installed where only its owner can read it. */
function bootScript(traits: Traits, folder: string, files: string | undefined): string {
  const { stack = 'dual', hosts = `${STOCK_HOSTS}127.0.1.1 ${HOST_NAME}\n`, uid = 0, setUp = '' } = traits;
  return `set -e; umask 022
    mount -t tmpfs -o mode=755 tmpfs /run
    mkdir -p /run/node /run/etc /run/tmp ${HOME} ${quoted(folder)}; chmod 1777 /run/tmp
    mount --bind ${quoted(NODE_PREFIX)} /run/node
    replace() { printf %s "$2" > "/run/etc/$1"; mount --bind "/run/etc/$1" "/etc/$1"; }
    replace hosts ${quoted(hosts)}
    replace nsswitch.conf 'hosts: files\n'
    replace passwd 'root:x:0:0::${HOME}:/bin/sh\nada:x:1000:1000::${HOME}:/bin/sh\n'
    echo ${HOST_NAME} > /proc/sys/kernel/hostname
    ip link add eth0 type veth peer name other-end
    for link in lo eth0 other-end; do ip link set $link up; done
    ${NETWORKS[stack]}
    cd ${quoted(folder)}
    ${files === undefined ? '' : `cp -a ${quoted(files)}/. .`}
    chown -R ${uid}:${uid} . ${HOME}
    ${setUp}
    echo booted; cat`;
}

/** A command that was started on a machine. */
export class Job {
  stdout = '';
  /** Both stdout and stderr. */
  log = '';
  /** The exit code, or the name of a signal. */
  readonly exited: Promise<number | string>;
  #hasExited = false;

  constructor(child: ChildProcess) {
    track(child);
    child.stdout?.setEncoding('utf8').on('data', (text: string) => (this.stdout += text));
    for (const stream of [child.stdout, child.stderr])
      stream?.setEncoding('utf8').on('data', (text: string) => (this.log += text));
    this.exited = new Promise((resolve) =>
      child.once('close', (code, signal) => {
        this.#hasExited = true;
        resolve(code ?? signal ?? 'unknown');
      }),
    );
  }

  /** Resolves to the match, or to undefined if the command ends without printing one. */
  async printsOrEnds(pattern: RegExp): Promise<RegExpExecArray | undefined> {
    await until(`${pattern}`, () => this.#hasExited || pattern.test(this.log), LONG_WAIT.timeout).catch(() =>
      expect.fail(`no ${pattern} in:\n${this.log}`),
    );
    return pattern.exec(this.log) ?? undefined;
  }

  async prints(pattern: RegExp): Promise<RegExpExecArray> {
    return (await this.printsOrEnds(pattern)) ?? expect.fail(`ended without ${pattern}:\n${this.log}`);
  }
}

/** A job whose process can get a signal. */
export interface Server {
  readonly job: Job;
  /** Sends SIGTERM, and resolves to the exit code. */
  stop(): Promise<number | string>;
}

export class Machine implements AsyncDisposable {
  readonly #traits: Traits;
  readonly #folder: string;
  readonly #init: ChildProcess;
  readonly #boot: Job;

  private constructor(traits: Traits, files: string | undefined) {
    this.#traits = traits;
    this.#folder = traits.folder ?? '/run/project';
    const namespaces = ['--net', '--mount', '--uts', '--pid', '--mount-proc', '--kill-child'];
    const script = bootScript(traits, this.#folder, files);
    this.#init = spawn('unshare', [...namespaces, 'bash', '-c', script], { env: { PATH: SYSTEM_PATH } });
    this.#boot = new Job(this.#init);
  }

  /** The user's folder gets a copy of the folder `files`. */
  static async start(traits: Traits, files?: string): Promise<Machine> {
    const machine = new Machine(traits, files);
    await machine.#boot.prints(/^booted$/m);
    return machine;
  }

  /** Starts a shell command as the user. Nothing is inherited from the environment of the tests. */
  spawn(command: string): Job {
    const { uid = 0, stack, profile = '' } = this.#traits;
    const own = `/proc/${this.#init.pid}/ns`;
    const enter = [`--net=${own}/net`, `--mount=${own}/mnt`, `--uts=${own}/uts`, `--pid=${own}/pid_for_children`];
    const user = ['setpriv', `--reuid=${uid}`, `--regid=${uid}`, '--clear-groups'];
    const kernel = stack === 'ipv4' ? ['/run/without-ipv6'] : [];
    const shell = ['bash', '--norc', '-c', `set -e; cd ${quoted(this.#folder)}\n${profile}\n${command}`];
    const env = {
      PATH: `/run/node/bin:${SYSTEM_PATH}`,
      HOME,
      TMPDIR: '/run/tmp',
      npm_config_offline: 'true',
      npm_config_update_notifier: 'false',
    };
    return new Job(
      spawn('nsenter', [...enter, ...user, ...kernel, ...shell], { env, stdio: ['ignore', 'pipe', 'pipe'] }),
    );
  }

  /** Expects the command to succeed, and resolves to its stdout. */
  async run(command: string): Promise<string> {
    const job = this.spawn(command);
    expect(await job.exited, `${command}\n${job.log}`).toBe(0);
    return job.stdout;
  }

  /** Starts a single program, which replaces the shell. */
  async serve(program: string): Promise<Server> {
    const job = this.spawn(`echo "process $$"; exec ${program}`);
    const [, pid] = await job.prints(/^process (\d+)$/m);
    return {
      job,
      stop: async () => {
        await this.run(`kill ${pid}`);
        return job.exited;
      },
    };
  }

  /** Writes a file into the user's folder. */
  async write(name: string, text: string): Promise<void> {
    await this.run(`printf %s ${quoted(text)} > ${quoted(name)}`);
  }

  /** The kernel kills all processes of the machine when its first one ends. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#init.stdin?.end();
    await this.#boot.exited;
  }
}
