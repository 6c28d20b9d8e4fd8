// Starts a cluster as production runs it: mutual TLS on every port, authentication, and many connections of etcd's Go
// client.

import { spawnSync } from 'node:child_process';
import type { TestAuthority } from '../../test/support/fakes/certificates.js';
import { Cluster, type ClusterOptions } from '../../test/support/harness/cluster.js';
import { ETCD_PROGRAM } from '../../test/support/harness/paths.js';
import { GoLoad, type GoProgram } from '../load/go-load.js';
import { closeTarget, leaderFirst, type Target } from '../measure/measure.js';
import { enableAuthentication, tlsFlags } from './access-control.js';

export const CONNECTIONS = 1_000;

const HTTP_FLAG = '--listen-client-http-urls';

/** On a TLS port that also serves HTTP, etcd uses a much slower gRPC server, and warns against that in production. */
export function separateHttpPort(): string[] {
  const { stdout, stderr } = spawnSync(ETCD_PROGRAM, ['--help'], { encoding: 'utf8' });
  return `${stdout}${stderr}`.includes(HTTP_FLAG) ? [`${HTTP_FLAG}=https://127.0.0.1:0`] : [];
}

export async function startProduction(
  options: ClusterOptions,
  authority: TestAuthority,
  program: GoProgram,
  connections = CONNECTIONS,
): Promise<Target> {
  const ca = authority.ca.cert;
  const { cert, key } = authority.issue('load', { usages: ['client'], hosts: [] });
  const clientFlags = [`--trusted-ca-file=${authority.caFile}`, '--client-cert-auth'];
  if (options.kind === 'etcd') clientFlags.push(...separateHttpPort());
  const flags = [...(options.flags ?? []), ...tlsFlags(authority), ...clientFlags];
  const cluster = await Cluster.start({ ...options, flags, scheme: 'https', ca, identity: { cert, key } });
  const target = { cluster, ca, goLoad: new GoLoad(program) };
  try {
    const endpoints = await leaderFirst(cluster);
    const tokens = await enableAuthentication(cluster);
    // etcd 3.6 shows its status, and so its leader, only to root.
    cluster.metadata['token'] = tokens.root;
    await target.goLoad.send({ endpoints, ca, cert, key, token: tokens.load, connections });
    return target;
  } catch (error) {
    await closeTarget(target);
    throw error;
  }
}
