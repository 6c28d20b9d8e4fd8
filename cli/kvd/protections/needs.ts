// The conditions under which a protection has an effect.

import { isSecure, socketPathOf } from '../../../src/config.js';
import { hostnameOf, isLoopback } from '../../../src/server/local-pages.js';
import { flagByName } from '../flags.js';
import type { Settings } from '../settings.js';
import { parseUrls } from '../urls.js';

/** Returns undefined if the need is met. Otherwise it returns the cause and the remedy, to follow "has no effect". */
export type Need = (settings: Settings) => string | undefined;

/** A list such as `$A,$B` is also empty if its variables are unset. */
export const isEmpty = (value: string): boolean => /^[\s,]*$/.test(value);

/** Whether the setting has a value that asks for something. */
export function isOn(settings: Settings, name: string): boolean {
  const value = settings.get(name) ?? '';
  return flagByName.get(name)?.kind === 'bool' ? value === 'true' : !isEmpty(value);
}

const urlsOf = (settings: Settings, ...names: string[]): string[] =>
  names.flatMap((name) => parseUrls(name, settings.get(name) ?? flagByName.get(name)?.default ?? ''));

/** Whether other machines can reach the URL without TLS. */
const isOpen = (url: string): boolean =>
  !isSecure(url) && socketPathOf(url) === undefined && !isLoopback(hostnameOf(url.slice('http://'.length)));

export const anyOf =
  (first: string, ...others: string[]): Need =>
  (settings) =>
    [first, ...others].some((name) => isOn(settings, name)) ? undefined : `without --${first}: give --${first} too`;

const secureUrlIn =
  (first: string, ...others: string[]): Need =>
  (settings) =>
    urlsOf(settings, first, ...others).some(isSecure)
      ? undefined
      : `on ${urlsOf(settings, first).join(', ')}, which has no TLS: write an https:// URL in --${first}`;

const noOpenUrlIn =
  (...names: string[]): Need =>
  (settings) => {
    for (const name of names) {
      const open = urlsOf(settings, name).find(isOpen);
      if (open !== undefined)
        return `on ${open}, where other machines need no certificate: write https:// or a loopback address in --${name}`;
    }
    return undefined;
  };

export const clientTls: Need = secureUrlIn('listen-client-urls', 'listen-client-http-urls', 'listen-metrics-urls');
export const peerTls: Need = secureUrlIn('listen-peer-urls');
export const noOpenClientUrl: Need = noOpenUrlIn('listen-client-urls', 'listen-client-http-urls');
export const noOpenPeerUrl: Need = noOpenUrlIn('listen-peer-urls');

/** Behind a proxy on its own machine that ends TLS, a member needs its certificates only to dial the others. */
export const peerTlsOrProxy: Need = (settings) =>
  urlsOf(settings, 'initial-advertise-peer-urls').some(isSecure) && noOpenPeerUrl(settings) === undefined
    ? undefined
    : peerTls(settings);

export const s3Target: Need = (settings) =>
  /^\w+:\//.test(settings.get('backup-target') ?? '')
    ? undefined
    : 'on a backup to a local directory: write s3://BUCKET/FOLDER in --backup-target';
