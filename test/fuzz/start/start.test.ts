// Starts kvd with random settings from fixed seeds. HEXKEEP_FUZZ_SECONDS continues with further seeds for that long.

import { expect, it } from 'vitest';
import { seeded } from '../../support/fakes/scheduler.js';
import { seeds } from '../../support/seeds.js';
import { fuzzStart, inFolder, runStart, START_MS_MAX } from './start.js';
import type { Entries } from './values.js';

const SEEDS = seeds(5, { first: 100 });
const LENGTH_MS = 1_000 * Number(process.env['HEXKEEP_FUZZ_SECONDS'] ?? 0);

it('kvd serves, or names the setting that is wrong', { timeout: LENGTH_MS + SEEDS.length * START_MS_MAX }, async () => {
  const endMs = performance.now() + LENGTH_MS;
  const check = (seed: number) => expect(fuzzStart(seed), `seed ${seed}`).resolves.toMatch(/serves|waits|refuses/);
  for (const seed of SEEDS) await check(seed);
  for (let seed = (SEEDS.at(-1) ?? 0) + 1; performance.now() < endMs; seed++) await check(seed);
});

it.each<[host: string, settings: Entries, outcome: RegExp]>([
  ['[127.0.0.1]', {}, /listen-client-urls: invalid host in URL: https:\/\/\[127.0.0.1\]:\d+/],
  ['127.0.0.1', { 'self-signed-cert-validity': '4294967296', 'cipher-suites': 'tls_aes_128_gcm_sha256' }, /^serves/],
  ['127.0.0.1', { 'tls-max-version': 'constructor' }, /--tls-max-version: unexpected TLS version/],
  ['127.0.0.1', { 'encryption-key-command': 'true\0' }, /encryption-key-command: the value contains a NUL/],
])('TLS at %s with %j', { timeout: 2 * START_MS_MAX }, async (host, given, outcome) => {
  const result = await inFolder(seeded(1), (values, folder, ports) => {
    const tls = { 'auto-tls': 'true', 'listen-client-urls': `https://${host}:${ports[1]}` };
    return runStart({ settings: { ...values.base(), ...tls, ...given }, variables: {}, source: 'file' }, folder, ports);
  });
  expect(result.join(' ')).toMatch(outcome);
});
