import { expect, it, vi } from 'vitest';
import { toNodeConfig } from './config.js';
import { parseArguments } from './settings.js';
import { clusterAt, standbySourceOf, untilDistrusted } from './standby-source.js';

const OF = '--standby-of=http://127.0.0.1:1';

function sourceOf(...args: string[]) {
  const { settings } = parseArguments(args);
  return standbySourceOf(settings, toNodeConfig(settings));
}

it.each([
  [['--standby-user=root'], /must be given together/],
  [['--standby-of=127.0.0.1:1'], /not a URL/],
  [['--standby-of=http://localhost:2379'], /own URL/],
  [[OF, '--standby-user=root'], /must be given together/],
  [[OF, '--standby-trusted-ca-file=ca.pem'], /requires https/],
  [[OF, '--partitions=4'], /--partitions auto or 1/],
  [[OF, '--routing-rules=a/ +1'], /copies its source's rules/],
])('refuses %j', (args, message) => {
  expect(() => sourceOf(...args)).toThrow(message);
});

it('needs the password file only when it connects', async () => {
  expect(sourceOf()).toBeUndefined();
  const source = sourceOf(OF, '--partitions=1', '--standby-user=root', '--standby-password-file=no-such-file');
  await expect(source?.open(new AbortController().signal)).rejects.toThrow(/^--standby-password-file .*no such file/);
});

it('sends no password to a plaintext URL that a source with TLS names', async () => {
  const login = ['--standby-user=root', '--standby-password-file=no-such-file'];
  const { settings } = parseArguments(['--standby-of=https://127.0.0.1:1', ...login]);
  const other = clusterAt(settings, toNodeConfig(settings), ['http://127.0.0.1:2']);
  await expect(other.open(new AbortController().signal)).rejects.toThrow('requires https:// URLs');
});

it('a source whose CA file is watched still learns how far its standby has copied', async () => {
  const inner = { status: vi.fn(), base: vi.fn(), follow: vi.fn(), noteCopied: vi.fn(), close: vi.fn() };
  const source = untilDistrusted(inner, { hasLostCaOf: () => false }, '');
  const [position, { signal }] = [{ name: 'standby', isStandby: true, revision: 7 }, new AbortController()];
  await source.noteCopied(position, signal).finally(source.close);
  expect(inner.noteCopied).toHaveBeenCalledWith(position, signal);
});
