// Random mistakes in valid settings. Invariant: kvd refuses them and names the setting, or uses the protection as meant.

import { expect } from 'vitest';
import { stringify } from 'yaml';
import { toNodeConfig } from '../../cli/kvd/config.js';
import { envName } from '../../cli/kvd/flags.js';
import type { Settings } from '../../cli/kvd/settings.js';
import { isSecure, type NodeConfig } from '../../src/config.js';
import { ConfigError } from '../../src/errors.js';
import type { Random } from '../../src/runtime/ports.js';
import type { Written } from '../support/fakes/deployments.js';
import { loadWritten } from '../support/harness/written-settings.js';

type Entry = readonly [name: string, value: string];
type Source = 'flags' | 'variables' | 'file';

const entries = (text: string): Entry[] =>
  [...text.matchAll(/([\w-]+)=(\S*)/g)].map(([, name = '', value = '']) => [name, value]);

const URLS = entries(
  'listen-client-urls=https://10.0.0.1:1 advertise-client-urls=https://10.0.0.1:1 listen-peer-urls=https://10.0.0.1:2',
);
/** This list is independent of kvd's table, so that it finds a missing row. */
const PROTECTIONS =
  entries(`auth-root-password-file=/p auth-protect-status=true cert-file=/c key-file=/k trusted-ca-file=/ca
  client-cert-auth=true client-crl-file=/crl client-cert-allowed-cn=anna peer-cert-file=/pc peer-key-file=/pk
  peer-trusted-ca-file=/pca peer-client-cert-auth=true peer-crl-file=/pcrl peer-cert-allowed-hostname=node
  tls-min-version=TLS1.3 encryption-key-file=/e backup-target=/b backup-encryption-key-file=/be backup-retention=900h
  audit-log=/a audit-log-max-files=99 data-dir=/d wal-dir=/w`);
/** The protections that etcd lacks, so that no sample file or script has them empty. */
const NEVER_EMPTY = /^(auth-root|encryption|backup-(target|encryption)|audit-log$)/;

const pick = <T>(random: Random, all: readonly T[]): T => all[random.below(all.length)] as T;

function written(source: Source, all: readonly Entry[]): Written {
  if (source === 'flags') return { args: all.map(([name, value]) => `--${name}=${value}`) };
  if (source === 'file') return { file: stringify(Object.fromEntries(all)) };
  return { env: Object.fromEntries(all.map(([name, value]) => [envName(name), value])) };
}

function misspelled(random: Random, name: string): string {
  const at = random.below(name.length - 1);
  const [head, tail] = [name.slice(0, at), name.slice(at)];
  return pick(random, [
    head + tail.slice(1),
    `${head}x${tail}`,
    `${head}x${tail.slice(1)}`,
    head + tail.charAt(1) + tail.charAt(0) + tail.slice(2),
    name.replaceAll('-', '_'),
    name.replace(/-(.)/g, (_, letter: string) => letter.toUpperCase()),
  ]);
}

/** Writes all settings, with one mistake in `victim`. */
function withMistake(random: Random, victim: Entry): Written {
  const [name, value] = victim;
  const others = [...URLS, ...PROTECTIONS.filter((entry) => entry !== victim)];
  const source = pick<Source>(random, ['flags', 'variables', 'file']);
  const { file } = written('file', others);
  const own = `${name}: ${value}\n`;
  const mistakes: Written[] = [
    written(source, [...others, [misspelled(random, name), value]]),
    { ...written('file', others), ...written(pick<Source>(random, ['flags', 'variables']), [victim]) },
    { file: `${file}${pick(random, ['security', 'etcd', 'socket-options'])}:\n  ${own}` },
    { file: `${file}---\n${own}` },
    { file: `${own}${file}${name}:\n` },
    { ...written('flags', others), env: { [envName(name).replace('ETCD', pick(random, ['HEXKEEP', 'KVD']))]: value } },
    { args: [...(written('flags', others).args ?? []), '--name', `--${name}=${value}`] },
  ];
  if (NEVER_EMPTY.test(name)) mistakes.push(written(source, [...others, [name, '']]));
  if (value.startsWith('/'))
    mistakes.push(written(source, [...others, [name, value + pick(random, [...' \t\r\u00a0\u200b'])]]));
  return pick(random, mistakes);
}

async function outcomeOf(given: Written): Promise<{ settings: Settings; config: NodeConfig } | ConfigError> {
  try {
    const settings = await loadWritten(given);
    return { settings, config: toNodeConfig(settings) };
  } catch (error) {
    if (error instanceof ConfigError) return error;
    throw error;
  }
}

export async function mistakeProtection(random: Random): Promise<void> {
  const victim = pick(random, PROTECTIONS);
  const [name, value] = victim;
  const given = withMistake(random, victim);
  const outcome = await outcomeOf(given);
  if (!(outcome instanceof ConfigError)) {
    // The peers' CA alone requires their certificates.
    const isImplied = name === 'peer-client-cert-auth' && outcome.config.peerTls?.trustedCaFile === '/pca';
    if (!isImplied) expect(outcome.settings.get(name), JSON.stringify(given)).toBe(value);
  } else if (!outcome.message.startsWith('unknown flag'))
    expect(outcome.message.toLowerCase().replaceAll('_', '-'), JSON.stringify(given)).toContain(name);
}

/** Leaves out some settings, and makes some URLs plain. Every protection that remains must have its effect. */
export async function omitProtections(random: Random): Promise<void> {
  const isComplete = random.below(10) === 0;
  const keeps = (): boolean => isComplete || random.below(8) !== 0;
  const urls = URLS.map(([name, url]): Entry => [name, keeps() ? url : url.replace('https', 'http')]);
  const source = pick<Source>(random, ['flags', 'variables', 'file']);
  const outcome = await outcomeOf(written(source, [...urls, ...PROTECTIONS.filter(keeps)]));
  if (outcome instanceof ConfigError) return expect(isComplete, outcome.message).toBe(false);
  const { settings, config } = outcome;
  const has = (pattern: RegExp): boolean => [...settings.keys()].some((name) => pattern.test(name));
  if (has(/^(cert|key|trusted|client)-/)) expect(config.listenClientUrls.every(isSecure)).toBe(true);
  if (has(/^(trusted|client)-/)) expect(config.clientTls?.trustedCaFile).toBe('/ca');
  if (has(/^peer-/)) expect(config.listenPeerUrls.every(isSecure)).toBe(true);
  if (has(/^peer-(trusted|client|crl|cert-allowed)/)) expect(config.peerTls?.trustedCaFile).toBe('/pca');
  if (has(/^backup-/)) expect(settings.get('backup-target')).toBe('/b');
  if (has(/^audit-/)) expect(settings.get('audit-log')).toBe('/a');
}
