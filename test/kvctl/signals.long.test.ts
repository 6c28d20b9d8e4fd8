// Hangups, closed terminals and commands that cannot start. The tests that take a tool run for etcdctl too.
// Needs: etcdctl

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { statOf } from '../../cli/kvctl/process/family.js';
import { Client } from '../../src/client/index.js';
import { removeFolder, temporaryFolder, track } from '../support/harness/cleanup.js';
import { Cluster } from '../support/harness/cluster.js';
import { ETCDCTL_PROGRAM } from '../support/harness/paths.js';
import { cleanEnvironment } from '../support/harness/programs.js';
import { until } from '../support/harness/wait.js';
import { KVCTL, messages, type Outcome, requireKvctl, run, type Tool } from './run.js';

const TOOLS = ['etcdctl', 'kvctl'] as const;
const WAIT_MS = 120_000;

const folder = temporaryFolder('kvctl-signals');
let cluster: Cluster;
let client: Client;
let names = 0;

beforeAll(async () => {
  requireKvctl();
  cluster = await Cluster.start({ kind: 'hexkeep', size: 1 });
  client = new Client({ endpoints: cluster.endpoints });
});

afterAll(async () => {
  client?.close();
  await cluster?.close();
  removeFolder(folder);
});

const endpoints = (): Record<string, string> => ({ ETCDCTL_ENDPOINTS: cluster.endpoints[0] ?? '' });
const textOf = (name: string): string =>
  existsSync(join(folder, name)) ? readFileSync(join(folder, name), 'utf8') : '';
const commandOf = (tool: Tool): string =>
  tool === 'kvctl' ? `"${process.execPath}" "${KVCTL}"` : `"${ETCDCTL_PROGRAM}"`;
const runs = (pid: number): boolean => statOf(pid) !== undefined;
const ended = (pid: number): Promise<unknown> => until(`the end of process ${pid}`, () => !runs(pid), WAIT_MS);
const written = (name: string, text: string): Promise<unknown> =>
  until(`"${text}" in ${name}`, () => textOf(name).includes(text), WAIT_MS);

/** Waits for a process to write its PID to a file. The process ends with the test. */
async function pidIn(name: string): Promise<number> {
  await written(name, '\n');
  const pid = Number(textOf(name));
  onTestFinished(() => void (runs(pid) && process.kill(pid, 'SIGKILL')));
  return pid;
}

/** A job that runs until the file NAME.stop exists. */
const job = (name: string, prelude = ':'): string =>
  `sh -c '${prelude}; echo $$ >${name}.job; until test -e ${name}.stop; do sleep 0.1; done; echo finished'`;

interface Terminal {
  /** The process that the line has started in the background. */
  readonly pid: number;
  /** Resolves when the shell has passed the hangup on to its jobs. */
  close(): Promise<void>;
}

/** Types a line into an interactive shell on a new terminal. The line writes a PID to the file NAME.pid. */
async function type(tool: Tool, name: string, line: string): Promise<Terminal> {
  const env = { ...cleanEnvironment(), ...endpoints(), SHELL: '/bin/sh', HISTFILE: '/dev/null' };
  const args = ['--quiet', '--command', 'exec bash --norc -i', '/dev/null'];
  const terminal = spawn('script', args, { cwd: folder, env, stdio: ['pipe', 'ignore', 'ignore'] });
  track(terminal);
  onTestFinished(() => void terminal.kill('SIGKILL'));
  writeFileSync(join(folder, `${name}.line`), line.replace('CTL', commandOf(tool)));
  terminal.stdin.write(`echo $$ >${name}.shell; . ./${name}.line\n`);
  const [shell, pid] = [await pidIn(`${name}.shell`), await pidIn(`${name}.pid`)];
  const close = async (): Promise<void> => {
    terminal.kill('SIGKILL');
    await ended(shell);
  };
  return { pid, close };
}

const background = (name: string, command: string): string => `${command} & echo $! >${name}.pid`;

/** Starts a command from a script whose shell leaves no trace of nohup, and that stays in the terminal's foreground. */
function fromScript(name: string, command: string): string {
  return `cat >${name}.sh <<'END'\nunset _\n${background(name, command)}\nwait\nEND\nsh ${name}.sh`;
}

describe.runIf(process.platform === 'linux').each(TOOLS)('when the terminal of %s closes', (tool) => {
  test.each([
    ['nohup', (name: string, command: string) => background(name, `nohup ${command}`)],
    ['nohup in a script', (name: string, command: string) => fromScript(name, `nohup ${command}`)],
  ])('a job under %s goes on with its lock', async (_, start) => {
    const name = `lock${++names}`;
    const terminal = await type(tool, name, start(name, `CTL lock ${name} -- ${job(name)} >${name}.out 2>&1`));
    await pidIn(`${name}.job`);
    await terminal.close();
    await client.kv.put('unrelated', '');
    expect((await client.kv.prefix(`${name}/`)).kvs).toHaveLength(1);
    writeFileSync(join(folder, `${name}.stop`), '');
    await ended(terminal.pid);
    expect(textOf(`${name}.out`)).toMatch(/^(nohup: .*\n)?finished\n$/);
    expect((await client.kv.prefix(`${name}/`)).kvs).toEqual([]);
  });

  test.each([
    ['under nohup', (name: string, command: string) => background(name, `nohup ${command} >/dev/null`)],
    ['after disown', (name: string, command: string) => `${background(name, command)}; disown`],
  ])('a watch %s goes on', async (_, start) => {
    const name = `watch${++names}`;
    const { revision } = await client.kv.put(name, 'first');
    const command = `CTL watch ${name} --rev=${revision} -- sh -c 'echo $ETCD_WATCH_VALUE >>${name}.out'`;
    const terminal = await type(tool, name, start(name, command));
    await written(`${name}.out`, 'first');
    await terminal.close();
    for (const value of ['second', 'third']) {
      await client.kv.put(name, value);
      await written(`${name}.out`, value);
    }
    expect(runs(terminal.pid)).toBe(true);
  });

  test.each([
    ['bash', (name: string, command: string) => background(name, `nohup ${command} </dev/null`)],
    ['another program', (name: string, command: string) => background(name, `env nohup ${command}`)],
    [
      'a script under nohup',
      (name: string, command: string) => fromScript(name, command).replace(/sh \S+$/, 'nohup $&'),
    ],
  ])('a lock without a job stays if %s shows nohup', async (_, start) => {
    const name = `kept${++names}`;
    const terminal = await type(tool, name, start(name, `CTL lock ${name} >${name}.out 2>&1`));
    await written(`${name}.out`, `${name}/`);
    await terminal.close();
    // Only a process that has survived releases its lock at once.
    process.kill(terminal.pid, 'SIGTERM');
    await ended(terminal.pid);
    expect((await client.kv.prefix(`${name}/`)).kvs).toEqual([]);
  });

  test.each([
    ['lock NAME', background],
    ['lock NAME >NAME.out 2>&1', background],
    ['lock NAME >NAME.out 2>&1', fromScript],
    ['elect NAME me >NAME.out 2>&1', fromScript],
    [`lock NAME -- ${job('NAME')} >NAME.out 2>&1`, background],
  ])('"%s" without nohup ends (%#)', async (command, start) => {
    const name = `plain${++names}`;
    const terminal = await type(tool, name, start(name, `CTL ${command.replaceAll('NAME', name)}`));
    await until('the lock', async () => (await client.kv.prefix(`${name}/`)).kvs.length > 0, WAIT_MS);
    const pids = [terminal.pid, ...(command.includes('--') ? [await pidIn(`${name}.job`)] : [])];
    await terminal.close();
    await Promise.all(pids.map(ended));
    expect(pids.filter(runs)).toEqual([]);
  });
});

test.runIf(process.platform === 'linux')('kvctl keeps its exit code after its terminal has closed', async () => {
  const command = `(CTL lock late -- ${job('late')}; echo $? >late.code)`;
  const terminal = await type('kvctl', 'late', `${background('late', command)}; disown`);
  await pidIn('late.job');
  await terminal.close();
  writeFileSync(join(folder, 'late.stop'), '');
  await written('late.code', '\n');
  // This is the job's own code, because it cannot print its last line.
  expect(textOf('late.code')).toBe('1\n');
});

describe.runIf(process.platform === 'linux').each(TOOLS)('SIGHUP to %s without a terminal', (tool) => {
  /** Runs a script in a new session, with pipes as its streams. The script writes a PID to the file NAME.pid. */
  async function hangUp(script: string): Promise<{ readonly name: string; readonly pid: number }> {
    const name = `sent${++names}`;
    const { revision } = await client.kv.put(name, 'first');
    const watch = `${commandOf(tool)} watch NAME --rev=${revision} -- sh -c 'echo $ETCD_WATCH_VALUE >>NAME.out'`;
    const env = { ...cleanEnvironment(), ...endpoints(), _: undefined };
    const line = script.replace('WATCH', () => watch).replaceAll('NAME', name);
    track(spawn('sh', ['-c', line], { cwd: folder, env, detached: true }));
    const pid = await pidIn(`${name}.pid`);
    await written(`${name}.out`, 'first');
    process.kill(pid, 'SIGHUP');
    return { name, pid };
  }

  test.each([
    ['as the command of ssh or a service manager', 'echo $$ >NAME.pid; exec WATCH'],
    ['in a script that logs to a file', 'WATCH >NAME.log 2>&1 & echo $! >NAME.pid; wait'],
  ])('ends it %s', async (_, script) => {
    const { name, pid } = await hangUp(script);
    await client.kv.put(name, 'second');
    await until('its end or its next event', () => !runs(pid) || textOf(`${name}.out`).includes('second'), WAIT_MS);
    expect(runs(pid)).toBe(false);
  });

  test.each([
    ['in a session of its own', 'echo $$ >NAME.pid; exec nohup WATCH >NAME.log 2>&1'],
    ['from bash', '_=/usr/bin/nohup nohup WATCH & echo $! >NAME.pid; wait'],
  ])('is ignored under nohup %s', async (_, script) => {
    const { name, pid } = await hangUp(script);
    await client.kv.put(name, 'second');
    await until('its end or its next event', () => !runs(pid) || textOf(`${name}.out`).includes('second'), WAIT_MS);
    expect(runs(pid)).toBe(true);
  });
});

describe.runIf(process.platform === 'linux')('a job that ignores SIGTERM does not outlive its lock', () => {
  async function startJob(name: string, killAfter = '200ms') {
    const args = [
      KVCTL,
      'lock',
      name,
      '--ttl=4',
      `--kill-after=${killAfter}`,
      '--',
      'sh',
      '-c',
      `echo $$ >${name}.shell; ${job(name, 'trap "" TERM')}; :`,
    ];
    const kvctl = spawn(process.execPath, args, { cwd: folder, env: { ...cleanEnvironment(), ...endpoints() } });
    track(kvctl);
    return { kvctl, exit: once(kvctl, 'exit'), pid: await pidIn(`${name}.job`) };
  }

  test.each(['SIGKILL', 'SIGALRM'] as const)('if kvctl dies of %s', async (signal) => {
    const { kvctl, exit, pid } = await startJob(signal);
    const children = (): string[] => readdirSync('/proc').filter((name) => statOf(Number(name))?.parent === kvctl.pid);
    await until('the guard beside the job', () => children().length === 2, WAIT_MS);
    kvctl.kill(signal);
    expect(await exit).toEqual([null, signal]);
    await ended(pid);
  });

  test('if kvctl is killed after SIGTERM has ended the parent of the job', async () => {
    const { kvctl, pid } = await startJob('orphan', '3s');
    const shell = await pidIn('orphan.shell');
    kvctl.kill('SIGTERM');
    // Only kvctl can reap the shell, so it has then finished handling the signal.
    await until('the reaped shell', () => !existsSync(`/proc/${shell}`), WAIT_MS);
    kvctl.kill('SIGKILL');
    await ended(pid);
  });

  test('if nobody reads the message about the lost lock', async () => {
    const { kvctl, exit, pid } = await startJob('unread');
    kvctl.stderr.destroy();
    await client.lease.revoke((await client.kv.prefix('unread/')).kvs[0]?.lease ?? 0n);
    expect(await exit).toEqual([143, null]);
    expect(runs(pid)).toBe(false);
  });
});

describe('a command that cannot start', () => {
  /** kvctl then starts its commands through nohup, which must not change their failures or their variables. */
  const underNohup = (): Record<string, string> => ({ ...endpoints(), _: '/usr/bin/nohup' });
  const inBoth = (args: readonly string[]): Promise<Outcome[]> =>
    Promise.all(TOOLS.map((tool) => run(tool, args, { env: underNohup(), isLasting: true })));
  const text = join(folder, 'text');

  beforeAll(() => writeFileSync(text, ''));

  test.each([
    ['no-such-program', 'executable file not found in $PATH'],
    [join(folder, 'missing'), 'no such file or directory'],
    [text, 'permission denied'],
    [folder, 'permission denied'],
    [join(text, 'below'), 'not a directory'],
    ['', 'no command'],
  ])('is reported as by etcdctl: %#, $1', async (program, reason) => {
    const { revision } = await client.kv.put('start', '');
    for (const command of [
      ['watch', 'start', `--rev=${revision}`],
      ['lock', 'starting'],
    ]) {
      const [theirs, ours] = await inBoth([...command, '--', program]);
      expect(ours).toMatchObject({ code: 1, stderr: expect.stringContaining(reason) });
      expect(ours?.stderr).toBe(messages(theirs?.stderr ?? ''));
    }
    expect((await client.kv.prefix('starting/')).kvs).toEqual([]);
  });

  test.runIf(process.platform === 'linux')('is blamed for a value that its environment cannot hold', async () => {
    // Each byte is quoted as four, which exceeds the limit for every page size.
    const { revision } = await client.kv.put('large', Buffer.alloc(600_000));
    const [theirs, ours] = await inBoth(['watch', 'large', `--rev=${revision}`, '--', 'true']);
    expect(ours).toMatchObject({ code: 1, stderr: expect.stringContaining('argument list too long') });
    expect(ours?.stderr).toBe(theirs?.stderr);
  });

  test('gets a NUL byte of a value in quoted form, and variables with unusual names', async () => {
    const { revision } = await client.kv.put('binary', 'a\0b');
    const args = ['watch', 'binary', `--rev=${revision}`, '--', 'printenv', 'a.b', 'ETCD_WATCH_VALUE'];
    for (const tool of TOOLS) {
      const { stdout } = await run(tool, args, { env: { ...underNohup(), 'a.b': 'c' }, until: /"\n/, isLasting: true });
      expect(stdout).toBe('PUT\nbinary\na\0b\nc\n"a\\x00b"\n');
    }
  });
});
