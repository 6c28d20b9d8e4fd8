// A member that requires a client certificate, with a chain that OpenSSL has issued.

import { appendFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts } from '../../src/net/free-ports.js';
import { output } from '../package/project.js';
import { Cluster } from '../support/harness/cluster.js';

export interface TlsMember {
  readonly cluster: Cluster;
  /** The variables for `Client.fromEnv`. */
  readonly env: Readonly<Record<string, string>>;
}

function certify(folder: string, name: string, issuer?: string, ...extensions: string[]): Promise<string> {
  const key = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes', '-keyout', `${name}.key`];
  const signed = issuer === undefined ? [] : ['-CA', `${issuer}.crt`, '-CAkey', `${issuer}.key`];
  const rest = ['-days', '2', '-out', `${name}.crt`, '-subj', `/CN=${name}`];
  const added = extensions.flatMap((one) => ['-addext', one]);
  return output(folder, 'openssl', 'req', '-x509', ...key, ...signed, ...rest, ...added);
}

/** Writes the certificates into `folder`, and also `foreign.crt`, a CA that has signed none of them. */
export async function startTlsMember(folder: string): Promise<TlsMember> {
  for (const name of ['root', 'foreign']) await certify(folder, name);
  await certify(folder, 'intermediate', 'root');
  await certify(folder, 'leaf', 'intermediate', 'subjectAltName=IP:127.0.0.1', 'basicConstraints=critical,CA:FALSE');
  const [ca, cert, key] = [join(folder, 'root.crt'), join(folder, 'leaf.crt'), join(folder, 'leaf.key')];
  appendFileSync(cert, readFileSync(join(folder, 'intermediate.crt')));
  const url = `https://127.0.0.1:${(await freePorts(1))[0]}`;
  const flags = [
    `--listen-client-urls=${url}`,
    `--advertise-client-urls=${url}`,
    `--cert-file=${cert}`,
    `--key-file=${key}`,
    `--trusted-ca-file=${ca}`,
    '--client-cert-auth',
    '--compact-before-quota',
  ];
  return {
    cluster: await Cluster.start({ kind: 'hexkeep', size: 1, flags }),
    env: { KVCTL_ENDPOINTS: url, KVCTL_CACERT: ca, KVCTL_CERT: cert, KVCTL_KEY: key },
  };
}
