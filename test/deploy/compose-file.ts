// The Compose file, parsed.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { ROOT } from '../support/harness/paths.js';

export const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');

export interface Service {
  readonly profiles?: string[];
  readonly hostname: string;
  readonly command: string[];
  readonly environment?: Record<string, string>;
  readonly configs: string[];
  readonly ports: string[];
  readonly volumes: string[];
  readonly image: string;
  readonly build?: string;
  readonly pull_policy?: string;
  readonly entrypoint?: string[];
}

/** Replaces each variable with its default, as Compose does if none is set. */
const withDefaults = (text: string): string => text.replace(/\$\{\w+:-([^}]*)\}/g, '$1');

export const compose = parse(withDefaults(read('docker-compose.yml')), { merge: true }) as {
  services: Record<string, Service>;
  configs: Record<string, { content: string }>;
  volumes: Record<string, unknown>;
};

/** The services that start without a profile, which are the members. */
export const services = Object.entries(compose.services).filter(([, { profiles }]) => profiles === undefined);
