// Connects to a member through an HTTP proxy. As in gRPC, `grpc_proxy` names the proxy, and `no_grpc_proxy` or
// `no_proxy` lists the hosts that bypass it.

import { request } from 'node:http';
import type { Socket } from 'node:net';
import { isWithin } from '../../runtime/no-proxy.js';
import type { Environment } from '../../x509/system-store.js';
import type { Attempt } from './outbound.js';

/**
 * A proxy would take these hosts for its own machine, so they bypass it by default. Fault tests, whose proxies are local,
 * set an empty `no_grpc_proxy`.
 */
const LOOPBACK = 'localhost,127.0.0.0/8,::1/128';

/** Whether `host` bypasses the proxy. An entry matches by suffix, or as a CIDR range such as `10.0.0.0/8`. */
function isExcepted(host: string, exceptions: string): boolean {
  const parts = exceptions.split(',').map((part) => part.trim());
  return parts.some((part) => part !== '' && (host.endsWith(part) || isWithin(host, part)));
}

/**
 * Returns the proxy for `host`, or undefined for a direct connection. Throws TypeError if `grpc_proxy` is not a URL.
 */
export function proxyFor(host: string, env: Environment = process.env): URL | undefined {
  const url = env['grpc_proxy'];
  if (url === undefined || url === '') return undefined;
  if (env['no_grpc_proxy'] === undefined && isExcepted(host, LOOPBACK)) return undefined;
  return isExcepted(host, env['no_grpc_proxy'] || env['no_proxy'] || '') ? undefined : new URL(url);
}

/** Opens a CONNECT tunnel to `target` (`host:port`). Exactly one of the two callbacks is called, once. */
export function connectThrough(
  proxy: URL,
  target: string,
  onOpen: (socket: Socket) => void,
  onFailure: (reason: string) => void,
): Attempt {
  const { hostname, port, username, password } = proxy;
  const credentials = [username, password].map(decodeURIComponent).join(':');
  const connectRequest = request({
    method: 'CONNECT',
    host: hostname.replace(/^\[(.*)\]$/, '$1'),
    port: port === '' ? 80 : Number(port),
    path: target,
    headers: {
      host: target,
      ...(username !== '' && { 'proxy-authorization': `Basic ${Buffer.from(credentials).toString('base64')}` }),
    },
    agent: false,
  });
  connectRequest.once('connect', ({ statusCode }, socket: Socket, head: Buffer) => {
    if (statusCode === 200) {
      if (head.length > 0) socket.unshift(head);
      onOpen(socket);
      return;
    }
    socket.destroy();
    onFailure(`the proxy ${proxy.host} responded with status ${statusCode}`);
  });
  connectRequest.once('response', ({ statusCode }) => {
    connectRequest.destroy();
    onFailure(`the proxy ${proxy.host} responded with status ${statusCode}`);
  });
  connectRequest.on('error', (error) => onFailure(`the proxy ${proxy.host}: ${error.message}`));
  connectRequest.end();
  return connectRequest;
}
