import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { zoneOf } from './zone.js';

const folder = mkdtempSync(join(tmpdir(), 'hexkeep-zone-'));
afterAll(() => rmSync(folder, { recursive: true }));

function withFile(text: string): Map<string, string> {
  writeFileSync(join(folder, 'zone'), text);
  return new Map([['zone-file', join(folder, 'zone')]]);
}

it('reads the zone from the flag or from the file', () => {
  expect(zoneOf(new Map([['zone', 'a']]))).toBe('a');
  expect(zoneOf(withFile('eu-west-1b\r\n'))).toBe('eu-west-1b');
  expect(zoneOf(withFile(''))).toBe('');
});

it('refuses both flags together, a missing file and several lines', () => {
  expect(() => zoneOf(withFile('a').set('zone', 'b'))).toThrow('--zone conflicts with --zone-file');
  expect(() => zoneOf(new Map([['zone-file', join(folder, 'missing')]]))).toThrow(/^--zone-file .*no such file/);
  expect(() => zoneOf(withFile('a\nb\n'))).toThrow('several lines');
});
