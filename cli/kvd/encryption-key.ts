// Loads the keys for encryption at rest: --encryption-key-file, --encryption-key-command and --encryption-off.

import { exec } from 'node:child_process';
import { existsSync, statSync, watchFile } from 'node:fs';
import { relative } from 'node:path';
import { promisify } from 'node:util';
import type { EncryptionConfig } from '../../src/config.js';
import { ConfigError } from '../../src/errors.js';
import { readUserFileAsync } from '../../src/runtime/user-file.js';
import { decodeText, NOT_TEXT } from '../../src/text-file.js';
import type { Reader } from './tls.js';

const KEY_BYTES = 32;
/** Interval at which the key file is polled for changes. */
const WATCH_MS = 5_000;
const COMMAND_TIMEOUT_MS = 30_000;
const OUTPUT_BYTES_MAX = 64 * 1024;

const KEY_HINT = 'write 32 random bytes, such as "openssl rand -base64 32" prints';

/** Decodes a key written in hex or base64. Returns undefined if the text is not a key. */
function decoded(text: string): Buffer | undefined {
  if (/^[0-9a-f]{64}$/i.test(text)) return Buffer.from(text, 'hex');
  return /^[A-Za-z0-9+/_-]{43}=?$/.test(text) ? Buffer.from(text, 'base64') : undefined;
}

/** Explains why a line is not a valid key. */
function whyInvalid(text: string): string {
  if (text === '') return 'it is empty';
  if (/^-----BEGIN /.test(text)) return 'it holds a key or certificate in PEM';
  if (/^[0-9a-f]+$/i.test(text)) return `it holds ${text.length} hex digits, and a key has ${2 * KEY_BYTES}`;
  if (/^[A-Za-z0-9+/_-]+={0,2}$/.test(text)) {
    const { length } = Buffer.from(text, 'base64');
    return `it holds ${length} bytes in base64 (or ${text.length} raw bytes), and a key has ${KEY_BYTES}`;
  }
  return `it holds ${text.length} characters that are neither hex nor base64, and a key has ${KEY_BYTES}`;
}

/**
 * Parses the keys in a file or in a command's output: the current key first, then previous keys, one per line. Throws a
 * ConfigError that never quotes the content.
 */
export function keysIn(content: Buffer, from: string): readonly Buffer[] {
  const text = decodeText(content);
  const lines = (text ?? '')
    .trimEnd()
    .split(/\r\n?|\n/)
    .map((line) => line.trim());
  const keys = lines.filter((line) => line !== '').map(decoded);
  if (keys.length > 0 && keys.every((key) => key !== undefined)) return keys;
  const bytes = content.toString('latin1');
  const raw = bytes.length === KEY_BYTES ? bytes : bytes.replace(/\r?\n$/, '');
  // 32 hex digits have the length of a raw key, but are only half of a hex key, so they are rejected.
  if (raw.length === KEY_BYTES && !/^[0-9a-f]+$/i.test(raw)) return [Buffer.from(raw, 'latin1')];
  const notRaw = `${from}: it holds ${content.length} bytes, and a key has ${KEY_BYTES}`;
  if (text === undefined) throw new ConfigError(`${notRaw}. If it has a key in hex or base64, ${NOT_TEXT}`);
  if (/[^\t\n\r -~]/.test(text)) throw new ConfigError(`${notRaw}: ${KEY_HINT}`);
  const at = lines.findIndex((line) => line !== '' && decoded(line) === undefined);
  const line = lines.length > 1 ? `, line ${at + 1}` : '';
  throw new ConfigError(`${from}${line}: ${whyInvalid(lines[at] ?? '')}: ${KEY_HINT}`);
}

/** Reads the keys in a file, the current key first. Rejects with ConfigError. */
export async function keysInFile(path: string): Promise<readonly Buffer[]> {
  const { bytes, name } = await readUserFileAsync('encryption key file', path);
  return keysIn(bytes, name);
}

async function fromCommand(command: string): Promise<readonly Buffer[]> {
  const options = { encoding: 'buffer', timeout: COMMAND_TIMEOUT_MS, maxBuffer: OUTPUT_BYTES_MAX } as const;
  const run = promisify(exec)(command, options).catch((error) => {
    const { code, killed, stderr } = error as { code?: unknown; killed?: boolean; stderr?: Buffer };
    const [lastErrorLine = ''] = (stderr?.toString() ?? '').trim().split('\n').slice(-1);
    const why = killed === true ? `timed out after ${COMMAND_TIMEOUT_MS / 1_000} s` : `failed (exit code ${code})`;
    throw new ConfigError(`--encryption-key-command ${why}${lastErrorLine === '' ? '' : `: ${lastErrorLine}`}`);
  });
  return keysIn((await run).stdout, 'output of --encryption-key-command');
}

/** Returns the encryption settings, or undefined if no key is configured. Throws ConfigError. */
export function encryptionOf(read: Pick<Reader, 'text' | 'bool'>): EncryptionConfig | undefined {
  const [file, command] = [read.text('encryption-key-file'), read.text('encryption-key-command')];
  const isOff = read.bool('encryption-off');
  if (file !== '' && command !== '') {
    throw new ConfigError('--encryption-key-file and --encryption-key-command are mutually exclusive: give one');
  }
  if (file === '' && command === '') {
    if (!isOff) return undefined;
    throw new ConfigError(
      '--encryption-off needs the key that data is encrypted with: give --encryption-key-file, too',
    );
  }
  return {
    isOff,
    keys: () => (file === '' ? fromCommand(command) : keysInFile(file)),
    onChange(fn) {
      process.on('SIGHUP', () => fn(true));
      // watchFile follows symbolic links, which Kubernetes uses to replace mounted files.
      if (file !== '') watchFile(file, { interval: WATCH_MS, persistent: false }, () => fn(false));
    },
  };
}

/**
 * Whether a key file gives more access than the user `uid` needs. A file of another user, such as a Kubernetes secret,
 * can only be read through its group.
 */
export function exposesKey(file: { readonly mode: number; readonly uid: number }, uid: number | undefined): boolean {
  const needsGroup = uid !== undefined && uid !== 0 && uid !== file.uid;
  return (file.mode & (needsGroup ? 0o037 : 0o077)) !== 0;
}

/** Returns warnings about a poorly protected key file. */
export function encryptionWarnings(read: Pick<Reader, 'text'>, dataDir: string): string[] {
  const file = read.text('encryption-key-file');
  if (file === '') return [];
  const warnings: string[] = [];
  if (!relative(dataDir, file).startsWith('..')) {
    warnings.push(
      `--encryption-key-file: ${file} is inside the data directory, so anyone who obtains the data also has the key`,
    );
  }
  // An unusable path is reported when the key is read.
  const found = existsSync(file) ? statSync(file) : undefined;
  // Do not suggest chmod 400 if the path is a directory, which was given by mistake.
  const isOpenToOthers = found?.isDirectory() === false && exposesKey(found, process.getuid?.());
  if (isOpenToOthers) warnings.push(`--encryption-key-file: ${file} is accessible to other users: chmod 400 ${file}`);
  return warnings;
}
