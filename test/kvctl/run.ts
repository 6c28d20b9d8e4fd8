// Runs etcdctl and the compiled kvctl, and normalises their output for comparison.

import { fork, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { DURATION } from '../compat/normalize.js';
import { ETCDCTL_PROGRAM } from '../support/harness/paths.js';
import { cleanEnvironment } from '../support/harness/programs.js';

/** Path of the compiled kvctl, in `dist` or in HEXKEEP_DIST. */
export const KVCTL = resolve(join(process.env['HEXKEEP_DIST'] ?? 'dist', 'cli', 'kvctl.js'));

const RESIDENT = resolve('test', 'kvctl', 'resident.mjs');

export type Tool = 'etcdctl' | 'kvctl';

export interface RunOptions {
  readonly stdin?: string;
  readonly env?: Readonly<Record<string, string>>;
  /**
   * For a long-running command: sends SIGINT once standard output ends with this pattern. etcdctl writes each line
   * separately, so stopping it after a match in the middle of a response could cut off the rest.
   */
  readonly until?: RegExp;
  /** Sends SIGINT once standard error contains this pattern. */
  readonly untilError?: RegExp;
  /** The command gets SIGINT when this aborts. */
  readonly signal?: AbortSignal;
  /** Exempts the command from RUN_MS_MAX, so that it can run as long as the test. */
  readonly isLasting?: boolean;
}

export interface Outcome {
  readonly code: number | string;
  readonly stdout: string;
  readonly stderr: string;
}

/**
 * Longer than any command should take. A command still running then is killed, and its exit code fails the comparison.
 */
const RUN_MS_MAX = 15_000;

export function requireKvctl(): void {
  if (!existsSync(KVCTL)) throw new Error(`${KVCTL} is missing: run "npm run build" first, or set HEXKEEP_DIST`);
}

/** Runs one command line. Input and output are byte strings (latin1). */
export function run(tool: Tool, args: readonly string[], options: RunOptions = {}): Promise<Outcome> {
  const [file, before] = tool === 'etcdctl' ? [ETCDCTL_PROGRAM, []] : [process.execPath, [KVCTL]];
  return new Promise((done, reject) => {
    const child = spawn(file, [...before, ...args], {
      env: { ...cleanEnvironment(), ...options.env },
      stdio: ['pipe', 'pipe', 'pipe'],
    });
    let stdout = '';
    let stderr = '';
    const timer = options.isLasting ? undefined : setTimeout(() => child.kill('SIGKILL'), RUN_MS_MAX);
    options.signal?.addEventListener('abort', () => child.kill('SIGINT'));
    const ending = options.until && new RegExp(`(?:${options.until.source})$`, options.until.flags);
    let isInterrupted = false;
    const interruptAt = (pattern: RegExp | undefined, text: string): void => {
      if (isInterrupted || pattern?.test(text) !== true) return;
      isInterrupted = true;
      child.kill('SIGINT');
    };
    child.stdout.on('data', (chunk: Buffer) => {
      stdout += chunk.toString('latin1');
      interruptAt(ending, stdout);
    });
    child.stderr.on('data', (chunk: Buffer) => {
      stderr += chunk.toString('latin1');
      interruptAt(options.untilError, stderr);
    });
    // A command that does not read its input may exit before the input is written.
    child.stdin.on('error', () => undefined);
    child.stdin.end(Buffer.from(options.stdin ?? '', 'latin1'));
    child.once('error', reject);
    child.once('close', (code, signal) => {
      clearTimeout(timer);
      done({ code: code ?? signal ?? 'unknown', stdout, stderr });
    });
  });
}

/** Returns the standard output of a kvctl command. Throws if it has failed. */
export function outputOf({ code, stdout, stderr }: Outcome): string {
  if (code !== 0) throw new Error(`kvctl exited with ${code}: ${stderr}`);
  return stdout;
}

/** etcdctl's own log lines, which kvctl does not write. */
const LOG_LINE = /^(\{"level":"|WARNING: |INFO: )/;
/** kvctl warns of a value with a byte-order mark; input.test.ts checks that. */
const INPUT_WARNING = /^Warning: .*, as in etcdctl/;
const STAMP = /^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d{6} /;

/** Returns the error messages without log lines, timestamps and the program's name. */
export function messages(stderr: string): string {
  return stderr
    .split('\n')
    .filter((line) => !LOG_LINE.test(line) && !INPUT_WARNING.test(line))
    .map((line) => line.replace(STAMP, ''))
    .join('\n')
    .replaceAll('etcdctl', 'kvctl');
}

/** Masks what differs between two clusters or runs: addresses, IDs, times, sizes, hashes and log positions. */
export function comparable(text: string): string {
  return (
    text
      .replaceAll('etcdctl', 'kvctl')
      // Help has its own wording and more flags; help.test.ts checks it.
      .replace(/^NAME:\n\s+(.*?) - [\s\S]*/m, '<help of $1>')
      // kvctl adds the cause to these errors.
      .replace(/^(Error: EOF): .*/m, '$1')
      .replace(/(context deadline exceeded): [^")\n]+/g, '$1')
      .replace(/127\.0\.0\.1:\d+/g, '<address>')
      .replace(new RegExp(`\\b${DURATION}(?!\\))`, 'g'), '<time>')
      .replace(/-?\b\d{15,20}\b/g, '<id>')
      .replace(/\b\d+(\.\d+)? [kM]?B\b/g, '<size>')
      .replace(/("(?:hash|dbSize|dbSizeInUse|raftIndex|raftAppliedIndex|raftTerm|raft_term)":)\d+/g, '$1<n>')
      .replace(/("(?:Hash|DBSize|RaftIndex|RaftAppliedIndex|RaftTerm)" : )\d+/g, '$1<n>')
      .replace(/("DBSizeInUse" : )\d+/g, '$1<n>')
      .replace(/("(?:ClusterID|MemberID|ID|Lease)" : )[0-9a-f]{12,}/g, '$1<id>')
      // Rows of endpoint status and hashkv.
      .replace(/\b\d+%/g, '<percent>')
      .replace(/, \d+, \d+, , , false$/gm, ', <n>, <n>, , , false')
      .replace(/\| +\d+ \| +\d+ \| +\| +\| +false \|$/gm, '| <n> | <n> | | | false |')
      .replace(/, \d+, \d+, $/gm, ', <n>, <n>, ')
      .replace(/\| +\d+ +\| +\d+ +\| +\|$/gm, '| <n> | <n> | |')
      .replace(/(<address>(?:, | +\| +))\d{5,10}\b/g, '$1<hash>')
      // Keys of locks and elections end in a lease ID.
      .replace(/"key":"([\w+/=]+)"/g, (_, key: string) => `"key":${Buffer.from(key, 'base64').toString('latin1')}`)
      .replace(/\b[0-9a-f]{12,16}\b/g, '<id>')
      .replace(/remaining\(\d+s\)/g, 'remaining(<n>s)')
      .replace(/("ttl":)[1-9]\d*/g, '$1<n>')
      .replace(/("TTL" : )[1-9]\d*/g, '$1<n>')
      .replace(/-{4,}/g, '----')
      .replace(/ {2,}/g, ' ')
  );
}

/** One kvctl process for many command lines. They may neither read standard input nor need to be interrupted. */
export class ResidentKvctl {
  readonly #child = fork(RESIDENT, [join(KVCTL, '..', 'kvctl', 'main.js')], {
    env: cleanEnvironment(),
    stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
  });
  /** Resolves when the previous command has finished. */
  #last: Promise<unknown> = once(this.#child, 'message');

  run(args: readonly string[], { env = {} }: Pick<RunOptions, 'env'> = {}): Promise<Outcome> {
    const outcome = this.#last.then(async () => {
      const answer = once(this.#child, 'message');
      this.#child.send({ args, env: { ...cleanEnvironment(), ...env } });
      return (await answer)[0] as Outcome;
    });
    this.#last = outcome;
    return outcome;
  }

  close(): void {
    this.#child.kill();
  }
}
