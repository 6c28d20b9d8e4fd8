// The certificate of auto TLS.

import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import type { TlsConfig } from '../../config.js';
import { ConfigError } from '../../errors.js';
import { certificateIn } from './tls-files.js';
import { WatchedFile } from './watched-file.js';

const DAY_MS = 86_400_000;

/** Generates a self-signed certificate, unless an unexpired one exists. */
export async function ensureSelfSigned(
  { certFile, keyFile }: TlsConfig,
  { hosts, years }: NonNullable<TlsConfig['selfMade']>,
): Promise<void> {
  const now = new Date();
  if (existsSync(certFile) && existsSync(keyFile)) {
    const { certificate } = certificateIn(new WatchedFile('certificate', certFile));
    if (Date.parse(certificate.validTo) > now.getTime()) return;
  }
  const notAfter = new Date(now.getTime() + years * 365 * DAY_MS);
  const { issue } = await import('./issue.js');
  const { cert, key } = issue({
    commonName: '',
    organization: 'hexkeep',
    hosts,
    notBefore: now,
    notAfter,
    usages: ['server', 'client'],
  });
  try {
    mkdirSync(dirname(certFile), { recursive: true, mode: 0o700 });
    writeFileSync(keyFile, key, { mode: 0o600 });
    writeFileSync(certFile, cert);
  } catch (error) {
    throw new ConfigError(`certificate ${certFile}: it cannot be written: ${(error as Error).message}`);
  }
}
