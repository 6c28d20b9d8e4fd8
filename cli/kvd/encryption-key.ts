// The key for data on disk: --encryption-key-file, --encryption-key-command and --encryption-off.

import { exec } from 'node:child_process';
import { statSync, watchFile } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { relative, resolve } from 'node:path';
import { promisify } from 'node:util';
import type { EncryptionConfig } from '../../src/config.js';
import { ConfigError } from '../../src/errors.js';
import { decodeTextFile } from '../../src/text-file.js';
import type { Reader } from './tls.js';

const KEY_BYTES = 32;
/** How often the file is looked at. */
const WATCH_MS = 5_000;
const COMMAND_TIMEOUT_MS = 30_000;
const OUTPUT_BYTES_MAX = 64 * 1024;

const HOW = 'write 32 random bytes, such as "openssl rand -base64 32" prints';

/** One key as text; undefined when it is none. */
function decoded(text: string): Buffer | undefined {
  if (/^[0-9a-f]{64}$/i.test(text)) return Buffer.from(text, 'hex');
  return /^[A-Za-z0-9+/_-]{43}=?$/.test(text) ? Buffer.from(text, 'base64') : undefined;
}

/** What is wrong with a line that is no key. */
function troubleIn(text: string): string {
  if (text === '') return 'it is empty';
  if (/^-----BEGIN /.test(text)) return 'it holds a key or certificate in PEM';
  if (/^[0-9a-f]+$/i.test(text)) return `it holds ${text.length} hex digits, and a key has ${2 * KEY_BYTES}`;
  if (/^[A-Za-z0-9+/_-]+={0,2}$/.test(text)) {
    const { length } = Buffer.from(text, 'base64');
    return `it holds ${length} bytes in base64 (or ${text.length} as they are), and a key has ${KEY_BYTES}`;
  }
  return `it holds ${text.length} characters that are neither hex nor base64, and a key has ${KEY_BYTES}`;
}

/**
 * The keys in a file or an output, the one that counts first, former ones in further lines. Throws ConfigError, which does not
 * show what it holds.
 */
export function keysIn(content: Buffer, from: string): readonly Buffer[] {
  const bytes = content.toString('latin1');
  const text = /^[\s!-~]*$/.test(bytes) ? bytes : decodeTextFile(content);
  const lines = text
    .trimEnd()
    .split(/\r\n?|\n/)
    .map((line) => line.trim());
  const keys = lines.filter((line) => line !== '').map(decoded);
  if (keys.length > 0 && keys.every((key) => key !== undefined)) return keys;
  const raw = bytes.length === KEY_BYTES ? bytes : bytes.replace(/\r?\n$/, '');
  // Half a key in hex is as long as a whole one.
  if (raw.length === KEY_BYTES && !/^[0-9a-f]+$/i.test(raw)) return [Buffer.from(raw, 'latin1')];
  if (/[^\t\n\r -~]/.test(text))
    throw new ConfigError(`${from}: it holds ${content.length} bytes, and a key has ${KEY_BYTES}: ${HOW}`);
  const at = lines.findIndex((line) => line !== '' && decoded(line) === undefined);
  const line = lines.length > 1 ? `, line ${at + 1}` : '';
  throw new ConfigError(`${from}${line}: ${troubleIn(lines[at] ?? '')}: ${HOW}`);
}

/** The first one counts. Rejects with ConfigError. */
export async function keysInFile(path: string): Promise<readonly Buffer[]> {
  let content: Buffer;
  try {
    content = await readFile(resolve(path));
  } catch (error) {
    throw new ConfigError(`encryption key file ${path} can not be read: ${(error as Error).message}`);
  }
  return keysIn(content, `encryption key file ${path}`);
}

async function fromCommand(command: string): Promise<readonly Buffer[]> {
  const options = { encoding: 'buffer', timeout: COMMAND_TIMEOUT_MS, maxBuffer: OUTPUT_BYTES_MAX } as const;
  const run = promisify(exec)(command, options).catch((error) => {
    const { code, killed, stderr } = error as { code?: unknown; killed?: boolean; stderr?: Buffer };
    const [said = ''] = (stderr?.toString() ?? '').trim().split('\n').slice(-1);
    const why = killed === true ? `gave no answer in ${COMMAND_TIMEOUT_MS / 1_000} s` : `failed (exit code ${code})`;
    throw new ConfigError(`--encryption-key-command ${why}${said === '' ? '' : `: ${said}`}`);
  });
  return keysIn((await run).stdout, 'output of --encryption-key-command');
}

/** Undefined: data is not encrypted. Throws ConfigError. */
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
      // Follows links, which is how Kubernetes replaces files.
      if (file !== '') watchFile(file, { interval: WATCH_MS, persistent: false }, () => fn(false));
    },
  };
}

/** A key that protects less than it seems to. */
export function encryptionWarnings(
  read: Pick<Reader, 'text'> & { has(name: string): boolean },
  dataDir: string,
): string[] {
  const file = read.text('encryption-key-file');
  if (file === '') {
    // Typically a variable that was not set when the command line or the file was made.
    const empty = ['encryption-key-file', 'encryption-key-command'].find((name) => read.has(name));
    if (empty === undefined || read.text('encryption-key-command') !== '') return [];
    return [`--${empty} is empty, so data on disk is NOT encrypted: give it a value, or remove the setting`];
  }
  const warnings: string[] = [];
  if (!relative(dataDir, file).startsWith('..')) {
    warnings.push(`--encryption-key-file: ${file} lies beside the data: who gets hold of that has the key, too`);
  }
  const found = statSync(file, { throwIfNoEntry: false });
  // Whoever named a folder by mistake is not told to lock it.
  const others = found?.isDirectory() === false && (found.mode & 0o077) !== 0;
  if (others) warnings.push(`--encryption-key-file: ${file} is not for its owner alone: chmod 400 ${file}`);
  return warnings;
}
