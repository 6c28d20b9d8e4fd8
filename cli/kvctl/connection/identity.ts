// Derives the credentials and TLS options from the global flags, as etcdctl does.

import { Writable } from 'node:stream';
import { credentialsOf, tlsOf } from '../../../src/client/connection/flags.js';
import type { Credentials, TlsOptions } from '../../../src/client/index.js';
import { readUserFile, type UserFile } from '../../../src/runtime/user-file.js';
import { refuse } from '../exit.js';
import type { GlobalOptions } from '../syntax/flag.js';
import { readStdinLine } from '../syntax/input.js';
import { fromUtf8, toUtf8, writeError } from '../text.js';

/** Returns undefined if no flag enables TLS. Throws ExitError if a file cannot be read. */
export function tlsOptions(options: GlobalOptions, endpoints: readonly string[]): TlsOptions | undefined {
  return tlsOf(options, endpoints, (flag, path) => readFlagFile(flag, path, bytesOf));
}

/** Returns what `parse` makes of the file of a flag. `path` is a byte string. Throws ExitError, which names the flag. */
export function readFlagFile<T>(flag: string, path: string, parse: (file: UserFile) => T): T {
  try {
    return parse(readUserFile(`--${flag}`, toUtf8(path)));
  } catch (error) {
    refuse(fromUtf8((error as Error).message));
  }
}

export const bytesOf = ({ bytes }: UserFile): Buffer => bytes;

/**
 * Returns undefined without --user. Asks for a missing password, and throws ExitError if standard input has none.
 */
export async function credentials(options: GlobalOptions): Promise<Credentials | undefined> {
  const [user, password] = [toUtf8(options.user), toUtf8(options.password)];
  if (user === '') return undefined;
  const given = credentialsOf(user, password);
  if (given !== undefined) return given;
  const typed = await askPassword('Password: ');
  return { username: user, password: typed ?? refuse('--user: give its password with --password') };
}

/** Prompts twice for a new password. `name` is a byte string. Throws ExitError. */
export async function askNewPassword(name: string): Promise<string> {
  const ask = async (prompt: string): Promise<string> =>
    (await askPassword(prompt)) ??
    refuse('there is no terminal to ask for a password: --interactive=false reads it from the standard input');
  const password = await ask(`Password of ${toUtf8(name)}: `);
  if (password === '') refuse('empty password');
  const again = await ask(`Type password of ${toUtf8(name)} again for confirmation: `);
  return password === again ? password : refuse('given passwords are different');
}

/** Prompts on a terminal. Otherwise it takes a line of standard input, as etcdctl does, and is undefined at its end. */
async function askPassword(prompt: string): Promise<string | undefined> {
  // `process.stdin` would make a pipe non-blocking.
  if (!(await import('node:tty')).isatty(0)) return readStdinLine();
  const { createInterface } = await import('node:readline/promises');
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
