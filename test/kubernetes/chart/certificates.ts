// Stands in for cert-manager: it issues the Certificates of a namespace with the names and usages that they request.

import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ApiClient } from '../api-client.js';
import { readAll } from './objects.js';

const EXTENDED_USAGES: Readonly<Record<string, string>> = { 'server auth': 'serverAuth', 'client auth': 'clientAuth' };

interface CertificateSpec {
  readonly secretName: string;
  readonly commonName: string;
  readonly isCA?: boolean;
  readonly dnsNames?: readonly string[];
  readonly usages?: readonly string[];
  readonly issuerRef: { readonly name: string };
}

function extensionsOf({ isCA, dnsNames = [], usages = [] }: CertificateSpec): string[] {
  if (isCA === true) return ['basicConstraints=critical,CA:TRUE', 'keyUsage=digitalSignature,keyCertSign'];
  return [
    'basicConstraints=critical,CA:FALSE',
    'keyUsage=digitalSignature',
    `subjectAltName=${dnsNames.map((name) => `DNS:${name}`).join()}`,
    `extendedKeyUsage=${usages.flatMap((usage) => EXTENDED_USAGES[usage] ?? []).join()}`,
  ];
}

/**
 * Creates the secret of each Certificate, whose files are also in `folder` as SECRET.crt and SECRET.key. A further call
 * renews all but the CAs.
 */
export async function issueCertificates(api: ApiClient, namespace: string, folder: string): Promise<void> {
  const group = `/apis/cert-manager.io/v1/namespaces/${namespace}`;
  const specs = (await readAll<{ spec: CertificateSpec }>(api, `${group}/certificates`)).map(({ spec }) => spec);
  const text = (name: string): string => readFileSync(join(folder, name), 'utf8');
  mkdirSync(folder, { recursive: true });
  for (const spec of specs.sort((a, b) => Number(b.isCA ?? false) - Number(a.isCA ?? false))) {
    const name = spec.secretName;
    const isRenewal = existsSync(join(folder, `${name}.crt`));
    if (isRenewal && spec.isCA === true) continue;
    const issuer = (await api.get(`${group}/issuers/${spec.issuerRef.name}`)).spec as { ca?: { secretName: string } };
    const ca = issuer.ca?.secretName;
    const args = [
      ...'req -x509 -config /dev/null -nodes -days 90 -newkey ec -pkeyopt ec_paramgen_curve:P-256'.split(' '),
      ...['-subj', `/CN=${spec.commonName}`, '-out', `${name}.crt`, '-keyout', `${name}.key`],
      ...(ca === undefined ? [] : ['-CA', `${ca}.crt`, '-CAkey', `${ca}.key`]),
      ...extensionsOf(spec).flatMap((extension) => ['-addext', extension]),
    ];
    execFileSync('openssl', args, { cwd: folder, stdio: 'pipe' });
    const secret = {
      metadata: { name },
      stringData: {
        'tls.crt': text(`${name}.crt`),
        'tls.key': text(`${name}.key`),
        'ca.crt': text(`${ca ?? name}.crt`),
      },
    };
    const secrets = `/api/v1/namespaces/${namespace}/secrets`;
    await (isRenewal ? api.update(`${secrets}/${name}`, secret) : api.create(secrets, secret));
  }
}
