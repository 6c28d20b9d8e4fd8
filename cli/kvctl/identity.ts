// Derives the credentials and TLS options from the global flags, as etcdctl does.

import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline/promises';
import { Writable } from 'node:stream';
import type { Credentials, TlsOptions } from '../../src/client/index.js';
import { refuse } from './exit.js';
import type { GlobalOptions } from './flag.js';
import { fromUtf8, toUtf8, writeError } from './text.js';

/**
 * Returns undefined if no flag enables TLS; then only `https://` endpoints use it. As in etcdctl,
 * --insecure-skip-tls-verify alone does not enable TLS. Throws ExitError if a file cannot be read.
 */
export function tlsOptions(options: GlobalOptions, endpoints: readonly string[]): TlsOptions | undefined {
  const { cacert, cert, key, insecureSkipTlsVerify, insecureTransport } = options;
  const isSkipped = insecureSkipTlsVerify && endpoints.some((endpoint) => /^(?:https|unixs):/.test(endpoint));
  const isWanted = [cacert, cert, key].some((file) => file !== '') || !insecureTransport || isSkipped;
  if (!isWanted) return undefined;
  return {
    ...(cacert !== '' && { ca: readFlagFile('cacert', cacert) }),
    ...(cert !== '' && { cert: readFlagFile('cert', cert) }),
    ...(key !== '' && { key: readFlagFile('key', key) }),
    insecureSkipVerify: insecureSkipTlsVerify,
  };
}

/** Throws ExitError, which names the flag. */
export function readFlagFile(flag: string, file: string): Buffer {
  try {
    return readFileSync(toUtf8(file));
  } catch (error) {
    refuse(fromUtf8(`--${flag}: ${(error as Error).message}`));
  }
}

/**
 * Returns undefined without --user. Prompts for a missing password on a terminal, and throws ExitError if there is no
 * terminal.
 */
export async function credentials(options: GlobalOptions): Promise<Credentials | undefined> {
  const [user, password] = [toUtf8(options.user), toUtf8(options.password)];
  if (user === '') {
    if (password !== '') refuse('--password needs --user');
    return undefined;
  }
  if (password !== '') return { username: user, password };
  const colon = user.indexOf(':');
  if (colon >= 0) return { username: user.slice(0, colon), password: user.slice(colon + 1) };
  if (!process.stdin.isTTY) refuse('--user: give its password with --password');
  return { username: user, password: await askPassword('Password: ') };
}

/** Prompts twice for a new password. `name` is a byte string. Throws ExitError. */
export async function askNewPassword(name: string): Promise<string> {
  if (!process.stdin.isTTY)
    refuse('there is no terminal to ask for a password: --interactive=false reads it from the standard input');
  const password = await askPassword(`Password of ${toUtf8(name)}: `);
  if (password === '') refuse('empty password');
  const again = await askPassword(`Type password of ${toUtf8(name)} again for confirmation: `);
  return password === again ? password : refuse('given passwords are different');
}

async function askPassword(prompt: string): Promise<string> {
  // Discard the echo, so that the password is not displayed.
  const nowhere = new Writable({ write: (_chunk, _encoding, done) => done() });
  const terminal = createInterface({ input: process.stdin, output: nowhere, terminal: true });
  writeError(fromUtf8(prompt));
  try {
    return await terminal.question('');
  } finally {
    terminal.close();
    process.stderr.write('\n');
  }
}
