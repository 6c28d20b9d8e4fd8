// Judges an unknown key or variable that resembles no flag. It stops the start if a word of its name speaks of a protection.

import type { Mention, Settings } from '../settings.js';
import { isEmpty, isOn } from './needs.js';

interface Topic {
  readonly word: RegExp;
  /** The flags that give this protection. The message names the first. */
  readonly flags: readonly [string, ...string[]];
  /** The same for a name that speaks of peers. */
  readonly peerFlags?: readonly [string, ...string[]];
}

/** The first that matches counts. */
const TOPICS: readonly Topic[] = [
  { word: /^backups?$/, flags: ['backup-target'] },
  { word: /^audit(ing)?$/, flags: ['audit-log'] },
  { word: /^encrypt/, flags: ['encryption-key-file', 'encryption-key-command'] },
  { word: /^crls?$/, flags: ['client-crl-file'], peerFlags: ['peer-crl-file'] },
  { word: /^((ca)?cert(ificate)?s?|mtls)$/, flags: ['trusted-ca-file'], peerFlags: ['peer-trusted-ca-file'] },
  { word: /^(tls|ssl)$/, flags: ['cert-file', 'auto-tls'], peerFlags: ['peer-cert-file', 'peer-auto-tls'] },
  { word: /^(pass(word|wd|phrase)s?|auth([nz]|entication|orization)?)$/, flags: ['auth-root-password-file'] },
];

/** Such a value asks for nothing. */
const OFF = /^(false|no|off|none|0)$/i;

/** Separators and camel case both divide words. */
const wordsOf = (name: string): string[] =>
  name.split(/[^a-zA-Z]+|(?<=[a-z])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])/).map((word) => word.toLowerCase());

export function problemOfWords({ source, where, name = '', value }: Mention, settings: Settings): string | undefined {
  const words = wordsOf(name);
  // etcd's section `discovery-config` has the credentials for another cluster.
  if (isEmpty(value) || OFF.test(value) || words[0] === 'discovery') return undefined;
  const topic = TOPICS.find(({ word }) => words.some((each) => word.test(each)));
  if (topic === undefined) return undefined;
  const flags = (words.includes('peer') ? topic.peerFlags : undefined) ?? topic.flags;
  // Clients and scripts share a member's environment, but not its file.
  if (source === 'variable' && flags.some((flag) => isOn(settings, flag))) return undefined;
  return `${where} is unknown, so the member would start without the protection that it names: write a setting from 'kvd --help', such as ${flags[0]}, or remove it`;
}
