import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { encryptionOf, encryptionWarnings, exposesKey, keysIn } from './encryption-key.js';

const KEY = Buffer.from(Array.from({ length: 32 }, (_, i) => 7 * i + 3));
const [HEX, BASE64] = [KEY.toString('hex'), KEY.toString('base64')];

const read = (content: string | Buffer): readonly Buffer[] => keysIn(Buffer.from(content as string), 'FILE');

const flags = (values: Record<string, string>) => ({
  has: (name: string) => name in values,
  text: (name: string) => values[name] ?? '',
  bool: (name: string) => values[name] === 'true',
});

describe('an encryption key', () => {
  it.each([
    ['as raw bytes', KEY],
    ['with a line end', Buffer.concat([KEY, Buffer.from('\n')])],
    ['in hex', HEX],
    ['in capital hex, with a line end', `${HEX.toUpperCase()}\r\n`],
    ['in base64', `${BASE64}\n`],
    ['after a byte-order mark', `\uFEFF${HEX}\r\n`],
    ['in UTF-16, as PowerShell writes it', Buffer.from(`\uFEFF${BASE64}\r\n`, 'utf16le')],
    ['in big-endian UTF-16', Buffer.from(`\uFEFF${HEX}`, 'utf16le').swap16()],
    ['between empty lines', `\n${HEX}\r\r`],
    ['in base64 for URLs', KEY.toString('base64url')],
  ])('is accepted %s', (_form, content) => {
    expect(read(content)).toEqual([KEY]);
  });

  it.each([[[0xef, 0xbb, 0xbf]], [[0xff, 0xfe]], [[65, 0]]])(
    'of raw bytes that start with %j is used unchanged',
    (start) => {
      const key = Buffer.concat([Buffer.from(start), KEY]).subarray(0, 32);
      expect(read(key)).toEqual([key]);
    },
  );

  it('is listed before the previous keys', () => {
    expect(read(`${BASE64}\n${'00'.repeat(32)}\n`)).toEqual([KEY, Buffer.alloc(32)]);
  });

  it.each([
    ['', 'FILE: it is empty'],
    ['\n', 'FILE: it is empty'],
    [HEX.slice(0, 32), 'FILE: it holds 32 hex digits, and a key has 64'],
    [`${HEX}0\n`, 'FILE: it holds 65 hex digits, and a key has 64'],
    ['c2hvcnQga2V5', 'FILE: it holds 9 bytes in base64 (or 12 raw bytes), and a key has 32'],
    ['-----BEGIN PRIVATE KEY-----', 'FILE: it holds a key or certificate in PEM'],
    ['my password!', 'FILE: it holds 12 characters that are neither hex nor base64, and a key has 32'],
    [`${HEX}\nold\n`, 'FILE, line 2: it holds 2 bytes in base64 (or 3 raw bytes), and a key has 32'],
    [Buffer.from(HEX, 'utf16le'), 'or in UTF-16 with a byte-order mark: save it as UTF-8'],
    [KEY.subarray(1), 'FILE: it holds 31 bytes, and a key has 32'],
  ])('is rejected if the file contains %j', (content, message) => {
    expect(() => read(content)).toThrow(message);
  });

  it('file may be readable by its group only if the server needs that to read it', () => {
    expect(exposesKey({ mode: 0o440, uid: 0 }, 1000)).toBe(false);
    expect(exposesKey({ mode: 0o444, uid: 0 }, 1000)).toBe(true);
    expect(exposesKey({ mode: 0o460, uid: 0 }, 1000)).toBe(true);
    expect(exposesKey({ mode: 0o440, uid: 1000 }, 1000)).toBe(true);
    expect(exposesKey({ mode: 0o440, uid: 1000 }, 0)).toBe(true);
  });

  it('file inside the data directory, or readable by others, causes a warning', () => {
    const folder = mkdtempSync(join(tmpdir(), 'hexkeep-key-'));
    try {
      const file = join(folder, 'key');
      writeFileSync(file, HEX, { mode: 0o644 });
      const warnings = encryptionWarnings(flags({ 'encryption-key-file': file }), folder);
      expect(warnings.join('\n')).toMatch(/is inside the data directory.*\n.*is accessible to other users: chmod 400/);
      expect(encryptionWarnings(flags({ 'encryption-key-file': folder }), join(folder, 'data'))).toEqual([]);
      chmodSync(file, 0o400);
      expect(encryptionWarnings(flags({ 'encryption-key-file': file }), join(folder, 'data'))).toEqual([]);
    } finally {
      rmSync(folder, { recursive: true });
    }
  });

  it('is read from either a file or a command', async () => {
    expect(encryptionOf(flags({}))).toBeUndefined();
    expect(await encryptionOf(flags({ 'encryption-key-command': `echo ${HEX}` }))?.keys()).toEqual([KEY]);
    const refused: [Record<string, string>, string][] = [
      [{ 'encryption-key-command': 'x', 'encryption-key-file': 'y' }, 'are mutually exclusive'],
      [{ 'encryption-off': 'true' }, 'needs the key'],
    ];
    for (const [values, message] of refused) expect(() => encryptionOf(flags(values))).toThrow(message);
    const troubles: [string, string, string][] = [
      ['encryption-key-file', '/nowhere/key', 'encryption key file /nowhere/key: there is no such file'],
      ['encryption-key-command', 'echo vault is sealed >&2; exit 3', 'failed (exit code 3): vault is sealed'],
    ];
    for (const [name, value, message] of troubles) {
      await expect(encryptionOf(flags({ [name]: value }))?.keys()).rejects.toThrow(message);
    }
  });
});
