// Starts kvd with random settings from fixed seeds. HEXKEEP_FUZZ_SECONDS continues with further seeds for that long, and
// HEXKEEP_FUZZ_SEED sets the first.

import { expect, it } from 'vitest';
import { seeded } from '../../support/fakes/scheduler.js';
import { fuzzStart, inFolder, runStart, START_MS_MAX } from './start.js';
import type { Entries } from './values.js';

const SEEDS = 5;
const FIRST = Number(process.env['HEXKEEP_FUZZ_SEED'] ?? 100);
const LENGTH_MS = 1_000 * Number(process.env['HEXKEEP_FUZZ_SECONDS'] ?? 0);

it('kvd serves, or names the setting that is wrong', { timeout: LENGTH_MS + SEEDS * START_MS_MAX }, async () => {
  const endMs = performance.now() + LENGTH_MS;
  for (let seed = FIRST; seed < FIRST + SEEDS || performance.now() < endMs; seed++)
    await expect(fuzzStart(seed), `seed ${seed}`).resolves.toMatch(/serves|waits|refuses/);
});

it.each<[host: string, settings: Entries, outcome: RegExp]>([
  ['[127.0.0.1]', {}, /"https:\/\/\[127.0.0.1\]:\d+" is not a URL/],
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
