// Decides whether a connection may go through the proxy that the environment names.

import { isListedInNoProxy } from '../../runtime/no-proxy.js';
import type { Environment } from '../../x509/system-store.js';
import { hostOf, isLoopback } from './address.js';

/** The variables that grpc-js reads. */
const PROXY_VARIABLES = ['grpc_proxy', 'https_proxy', 'http_proxy'];

/**
 * False if `address` is dialled directly. grpc-js has exceptions of its own, but it knows neither `NO_PROXY` nor entries
 * such as `*`, which etcd's client honours. `no_grpc_proxy` replaces the general list.
 */
export function mayUseProxy(address: string, env: Environment = process.env): boolean {
  if (!PROXY_VARIABLES.some((name) => env[name]) || address.startsWith('unix:')) return false;
  const host = hostOf(address);
  // A zone names an interface of this machine.
  if (isLoopback(host) || host.includes('%')) return false;
  return Boolean(env['no_grpc_proxy']) || !isListedInNoProxy(host, address.slice(address.lastIndexOf(':') + 1), env);
}
