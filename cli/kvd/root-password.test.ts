import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { removeFolder, temporaryFolder } from '../../test/support/harness/cleanup.js';
import { checkRootPassword, rootPasswordOf } from './root-password.js';
import { parseArguments } from './settings.js';

const folder = temporaryFolder('root-password');
afterAll(() => removeFolder(folder));

const read = (...flags: string[]): string | undefined => rootPasswordOf(parseArguments(flags).settings);

function flagFor(text: string): string {
  writeFileSync(join(folder, 'password'), text);
  return `--auth-root-password-file=${join(folder, 'password')}`;
}

it('reads the first line of the file', () => {
  expect(read()).toBeUndefined();
  expect(read(flagFor('two words'))).toBe('two words');
  expect(read(flagFor('secret\r\nmore'))).toBe('secret');
});

it('names an invisible character at the end of the password, and refuses it in a new member', () => {
  const password = read(flagFor('tulip-7 \r\n'));
  expect(() => checkRootPassword(password, false, expect.unreachable)).toThrow('the password ends in a space (U+0020)');
  const warnings: string[] = [];
  for (const each of [password, 'two words', undefined]) checkRootPassword(each, true, (text) => warnings.push(text));
  expect(warnings).toEqual([expect.stringContaining('ends in a space')]);
});

it('refuses an empty password, a missing file and a standby', () => {
  expect(() => read(flagFor('\nsecret'))).toThrow(/first line is empty/);
  expect(() => read(`--auth-root-password-file=${join(folder, 'missing')}`)).toThrow(/password-file .*no such file/);
  expect(() => read(flagFor('secret'), '--standby-of=http://127.0.0.1:1')).toThrow(/conflicts with --standby-of/);
});

it('reads it for a standby whose source has a login, because either cluster may serve', () => {
  expect(read(flagFor('secret'), '--standby-of=http://127.0.0.1:1', '--standby-user=root')).toBe('secret');
});
