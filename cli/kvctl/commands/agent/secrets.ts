// The agent's password, token and certificates. Their files are read again for each login or connection.

import { statSync } from 'node:fs';
import { messageOf } from '../../../../src/client/base/callbacks.js';
import type { CredentialsSource } from '../../../../src/client/connection/credentials.js';
import type { TlsOptions } from '../../../../src/client/index.js';
import { readUserFile, type UserFile } from '../../../../src/runtime/user-file.js';
import { bytesOf, readFlagFile } from '../../connection/identity.js';
import { refuse } from '../../exit.js';
import type { GlobalOptions } from '../../syntax/flag.js';
import { fromUtf8, toUtf8, warn } from '../../text.js';

export interface SecretFiles {
  readonly passwordFile: string;
  readonly authJwtTokenFile: string;
}

/** Returns a function that reads the file again. It keeps the last contents of a pipe, or of a file that is being replaced. */
function rereading<T>(flag: string, path: string, first: T, parse: (file: UserFile) => T): () => T {
  let last = first;
  let isFailing = false;
  return () => {
    try {
      if (statSync(toUtf8(path), { throwIfNoEntry: false })?.isFile() !== false) {
        const file = readUserFile(`--${flag}`, toUtf8(path));
        last = file.bytes.length === 0 ? file.fail('it is empty') : parse(file);
      }
      isFailing = false;
    } catch (error) {
      if (!isFailing) warn(fromUtf8(`${messageOf(error)}; using its previous contents`));
      isFailing = true;
    }
    return last;
  };
}

function firstLineOf(flag: string, path: string): () => string {
  const parse = (file: UserFile): string => file.firstLine();
  return rereading(flag, path, readFlagFile(flag, path, parse), parse);
}

/** Undefined unless a flag names a file. Throws ExitError. */
export function credentialsFromFile(global: GlobalOptions, files: SecretFiles): CredentialsSource | undefined {
  const { user, password, authJwtToken } = global;
  const { passwordFile, authJwtTokenFile } = files;
  const given = [passwordFile, authJwtTokenFile, password, authJwtToken].filter((secret) => secret !== '');
  // Standard input belongs to the program, so nobody can type a password.
  if (given.length === 0 && user !== '' && !user.includes(':') && !process.stdin.isTTY)
    refuse('--user: give its password with --password-file or --password');
  if (passwordFile === '' && authJwtTokenFile === '') return undefined;
  if (given.length > 1)
    refuse('give only one of --password, --password-file, --auth-jwt-token and --auth-jwt-token-file');
  if (passwordFile === '') {
    const token = firstLineOf('auth-jwt-token-file', authJwtTokenFile);
    return () => ({ token: token() });
  }
  if (user === '' || user.includes(':')) refuse('--password-file needs --user, with a name and no password');
  const current = firstLineOf('password-file', passwordFile);
  return () => ({ username: toUtf8(user), password: current() });
}

/** `tls` has the first contents of the files. */
export function withRenewal(tls: TlsOptions, global: GlobalOptions): TlsOptions {
  const ca = tls.ca && rereading('cacert', global.cacert, tls.ca, bytesOf);
  const cert = tls.cert && rereading('cert', global.cert, tls.cert, bytesOf);
  const key = tls.key && rereading('key', global.key, tls.key, bytesOf);
  return { ...tls, load: () => ({ ...(ca && { ca: ca() }), ...(cert && key && { cert: cert(), key: key() }) }) };
}
