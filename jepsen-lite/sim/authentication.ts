// Authentication in a simulated run: its users, and the check that wrong clocks leave no trace in the handling of JWTs.

import { createHmac } from 'node:crypto';
import type { ConnectionOptions } from '../../src/client/index.js';
import type { NodeConfig } from '../../src/config.js';
import { errors } from '../../src/errors.js';
import { backup } from '../workloads/backup.js';
import { regions } from '../workloads/regions.js';
import { restore } from '../workloads/restore.js';
import type { SimCluster } from './cluster.js';

export const ROOT = { username: 'root', password: 'the password of root' };
/** May read and write every key, and nothing else. */
export const APPLICATION = { username: 'app', password: 'the password of app' };
/** Workloads that send administrative requests. The others run as APPLICATION, so that permissions are checked. */
const ADMINISTRATIVE: readonly string[] = [backup.name, regions.name, restore.name];
/** Enabling waits for the authorization leases of all members. */
const ENABLE_MS = 30_000;
/** Time for the members to agree on corrected clocks: a report of the wrong time may be four election timeouts old, and a step back takes four renewals. */
const AGREE_MS = 12_000;
/** Far more than the clock error that the drift faults of one run leave behind. */
const MARGIN_SECONDS = 120;

const sign = (text: string): Buffer => createHmac('sha256', 'the key of the simulation').update(text).digest();

export const JWT_CONFIG: Partial<NodeConfig> = {
  authToken: { jwt: { algorithm: 'HS256', sign, verify: (text, signature) => sign(text).equals(signature) } },
};

/** Enables authentication. From then on the cluster's clients log in, by default as root. */
export async function enableAuthentication(cluster: SimCluster): Promise<void> {
  // A member accepts the first user only if it is connected to all others, and so knows their releases.
  const areConnected = (): boolean => {
    const all = cluster.names.map((name) => cluster.node(name)?.services);
    return all.every((one) => all.every((other) => one && other && (one === other || one.peer(other.memberId)?.up)));
  };
  await cluster.world.until('all members are connected', ENABLE_MS, areConnected);
  cluster.credentials = ROOT;
  const client = cluster.client('admin', { callTimeoutMs: ENABLE_MS });
  const { users, roles } = client;
  const setUp = async (): Promise<void> => {
    await roles.add('all');
    await roles.grant('all', 'readwrite', { prefix: '' });
    for (const { username, password } of [ROOT, APPLICATION]) await users.add(username, password);
    await users.grantRole(ROOT.username, 'root');
    await users.grantRole(APPLICATION.username, 'all');
    await users.enable();
  };
  await cluster.world.wait(setUp(), ENABLE_MS).finally(() => client.close());
}

const distributed = new WeakMap<SimCluster, string>();

/** Gives the workloads a new password of APPLICATION. */
export const distribute = (cluster: SimCluster, password: string): void => void distributed.set(cluster, password);

/** The connection options with which a workload logs in. Empty if authentication is disabled. */
export function loginOf(
  cluster: SimCluster,
  workload: string,
  isRenewable: boolean,
): Pick<ConnectionOptions, 'credentials'> {
  if (cluster.credentials === undefined || ADMINISTRATIVE.includes(workload)) return {};
  const current = () => ({ ...APPLICATION, password: distributed.get(cluster) ?? APPLICATION.password });
  return { credentials: isRenewable ? current : APPLICATION };
}

/** Whether a member accepts a token of another issuer, whose clock is correct, that expires in `leftSeconds`. */
export function acceptsJwt(cluster: SimCluster, name: string, leftSeconds: number): boolean {
  const services = cluster.node(name)?.services;
  if (services === undefined) return false;
  const nowSeconds = Math.floor((cluster.world.epochMs + cluster.world.nowMs) / 1_000);
  const { revision } = services.router.system.store.users;
  const claims = {
    username: ROOT.username,
    revision,
    nbf: nowSeconds - 2 * MARGIN_SECONDS,
    exp: nowSeconds + leftSeconds,
  };
  const text = [{ alg: 'HS256' }, claims]
    .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
    .join('.');
  try {
    services.auth.identify({ metadata: new Map([['token', `${text}.${sign(text).toString('base64url')}`]]) });
    return true;
  } catch (error) {
    if (errors.invalidAuthToken.is(error)) return false;
    throw error;
  }
}

/** With correct clocks, every member must accept a valid JWT and refuse an expired one. Rejects otherwise. */
export function checkJwts(cluster: SimCluster): Promise<void> {
  const isRight = (name: string): boolean =>
    acceptsJwt(cluster, name, MARGIN_SECONDS) && !acceptsJwt(cluster, name, -MARGIN_SECONDS);
  return cluster.world.until('every member accepts exactly the valid JWTs', AGREE_MS, () =>
    cluster.names.every(isRight),
  );
}
