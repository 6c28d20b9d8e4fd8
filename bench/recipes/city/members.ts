// The members of the city's cluster, how its processes reach them, and what their metrics say about the store.

import { once } from 'node:events';
import { type IncomingMessage, get as plainGet } from 'node:http';
import { get as tlsGet } from 'node:https';
import { text } from 'node:stream/consumers';
import { TestAuthority } from '../../../test/support/fakes/certificates.js';
import { Cluster } from '../../../test/support/harness/cluster.js';
import { enableAuthentication, LOAD_USER, tlsFlags } from '../../clusters/access-control.js';
import { COMPACTING, clusterOptions } from '../../clusters/servers.js';
import { sum } from '../../measure/member-metrics.js';
import type { Access } from './plan.js';

export interface MemberOptions {
  readonly members: number;
  readonly partitions?: number;
  readonly quotaMib: number;
  readonly tls: boolean;
}

export interface StoreUse {
  /** The most that counts against the quota of a member. */
  readonly usedBytes: number;
  /** The compactions that the members have made since their start, to stay within the quota. */
  readonly compactions: number;
}

const USED_BYTES = /^etcd_mvcc_db_total_size_in_bytes (\S+)$/gm;
const COMPACTIONS = /^hexkeep_early_compactions_total (\S+)$/gm;

/** `stack` stops the members. */
export async function startMembers(
  stack: AsyncDisposableStack,
  { members: size, partitions, quotaMib, tls }: MemberOptions,
): Promise<{ cluster: Cluster; access: Access }> {
  const flags = [...COMPACTING.flags, `--quota-backend-bytes=${quotaMib * 2 ** 20}`];
  if (partitions !== undefined) flags.push(`--partitions=${partitions}`, '--routing-rules=cells/ +1,drivers/ +1');
  const options = { ...clusterOptions(COMPACTING), size, flags };
  if (!tls) {
    const cluster = stack.use(await Cluster.start(options));
    return { cluster, access: { endpoints: cluster.endpoints } };
  }
  const authority = stack.adopt(new TestAuthority(), (one) => one.remove());
  const ca = authority.ca.cert;
  flags.push(...tlsFlags(authority));
  const cluster = stack.use(await Cluster.start({ ...options, scheme: 'https', ca }));
  await enableAuthentication(cluster);
  return { cluster, access: { endpoints: cluster.endpoints, tls: { ca }, credentials: LOAD_USER } };
}

async function metricsAt(endpoint: string, tls: Access['tls']): Promise<string> {
  const request = tls ? tlsGet(`https://${endpoint}/metrics`, tls) : plainGet(`http://${endpoint}/metrics`);
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  return await text(response);
}

export async function storeUseOf({ endpoints, tls }: Access): Promise<StoreUse> {
  const metrics = await Promise.all(endpoints.map((endpoint) => metricsAt(endpoint, tls)));
  return {
    usedBytes: Math.max(...metrics.map((one) => sum(one, USED_BYTES))),
    compactions: sum(metrics.join('\n'), COMPACTIONS),
  };
}
