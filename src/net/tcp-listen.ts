// Listens on a TCP address with the meaning that Go, and so etcd, gives to its host. Node alone would bind only the first
// address of `localhost`, which is often ::1, and only IPv4 for 0.0.0.0.

import dns from 'node:dns/promises';
import { type AddressInfo, isIP, type Server, SocketAddress } from 'node:net';
import { hostAndPort, hostOf, socketPathOf } from '../config.js';
import { ConfigError } from '../errors.js';
import { LISTEN_BACKLOG } from './listen-queue.js';

const ANY_IPV4 = '0.0.0.0';
const ANY_IPV6 = '::';
const LOOPBACK_IPV4 = '127.0.0.1';

/** Error codes that mean that this machine lacks the address or its address family. */
const ABSENT = ['EADDRNOTAVAIL', 'EAFNOSUPPORT', 'EPROTONOSUPPORT'];
const isAbsent = (error: unknown): boolean => ABSENT.includes((error as NodeJS.ErrnoException).code ?? '');

/** Splits `host:port`, `[v6]:port`. Throws ConfigError. */
export function splitAddress(address: string): { host: string; port: number } {
  const match = /^(?:\[([^\]]+)\]|([^:]*)):(\d{1,5})$/.exec(address);
  const port = Number(match?.[3]);
  if (match === null || port > 65_535) throw new ConfigError(`${address} is not an address: write host:port`);
  return { host: match[1] ?? match[2] ?? '', port };
}

/** Gives an IPv6 address its shortest spelling. An empty host means all addresses. */
function canonical(host: string): string {
  if (host === '') return ANY_IPV6;
  return isIP(host) === 6 && !host.includes('%') ? new SocketAddress({ address: host, family: 'ipv6' }).address : host;
}

/** The IP addresses of a name, with IPv4 first, as Go prefers them. */
async function addressesOf(name: string): Promise<string[]> {
  const isLocalhost = name === 'localhost';
  const found = await dns.lookup(name, { all: true }).catch((error: unknown) => {
    if (isLocalhost) return [];
    throw error;
  });
  const addresses = found.sort((a, b) => a.family - b.family).map(({ address }) => address);
  // The default endpoint of every client is 127.0.0.1, whatever the hosts file says.
  return [...new Set(isLocalhost ? [LOOPBACK_IPV4, ...addresses] : addresses)];
}

/**
 * The IP addresses to bind for `host`, in the order of preference. It leaves out those that belong to `neighbours`, which
 * are the other hosts that the member lists with the same port.
 */
async function addressesToBind(host: string, neighbours: readonly string[]): Promise<string[]> {
  if (host === ANY_IPV6) return [ANY_IPV6, ANY_IPV4];
  if (host === ANY_IPV4) return neighbours.every((other) => isIP(other) === 4) ? [ANY_IPV4, ANY_IPV6] : [ANY_IPV4];
  if (isIP(host) !== 0) return [host];
  const all = await addressesOf(host);
  const isTaken = (ip: string): boolean => neighbours.includes(ip) || (isIP(ip) === 4 && neighbours.includes(ANY_IPV4));
  return all.every(isTaken) ? all : all.filter((ip) => !isTaken(ip));
}

function bind(server: Server, host: string, port: number, ipv6Only: boolean): Promise<number> {
  return new Promise((resolve, reject) => {
    // This error listener stays attached, so that a failed accept does not end the process.
    server.on('error', reject);
    server.listen({ host, port, ipv6Only, backlog: LISTEN_BACKLOG }, () =>
      resolve((server.address() as AddressInfo).port),
    );
  });
}

export interface TcpListenOptions<S extends Server = Server> {
  /** Creates a server that does not listen yet. It is called once for each IP address. */
  readonly createServer: () => S;
  /** All addresses that the member listens on for the same purpose. A host there keeps its own IP addresses. */
  readonly listed?: readonly string[] | undefined;
  /** Receives the reason why a further IP address of the host was left out, although this machine has it. */
  readonly warn?: ((message: string) => void) | undefined;
}

export interface TcpListeners<S extends Server> {
  /** At least one. */
  readonly servers: readonly S[];
  /** The port of all servers. The system chooses it if the address has port 0. */
  readonly port: number;
}

/**
 * Listens on every IP address that `host:port` stands for. As in etcd, only the first one that this machine has must be
 * free; otherwise this rejects with Node's error, and nothing listens.
 */
export async function listenOnTcp<S extends Server>(
  address: string,
  options: TcpListenOptions<S>,
): Promise<TcpListeners<S>> {
  const given = splitAddress(address);
  const host = canonical(given.host);
  const neighbours = (options.listed ?? [])
    .filter((other) => given.port !== 0 && socketPathOf(other) === undefined && other.endsWith(`:${given.port}`))
    .map((other) => canonical(hostOf(hostAndPort(other))))
    .filter((other) => other !== host);
  const servers: S[] = [];
  let { port } = given;
  let absence: unknown;
  for (const ip of await addressesToBind(host, neighbours)) {
    const server = options.createServer();
    try {
      // IPv4 has its own socket for 0.0.0.0, so that its callers do not get mapped addresses.
      port = await bind(server, ip, port, host === ANY_IPV4 && ip === ANY_IPV6);
      servers.push(server);
      // This socket accepts IPv4 too.
      if (host === ANY_IPV6) break;
    } catch (error) {
      if (isAbsent(error)) absence ??= error;
      else if (servers.length === 0) throw error;
      else options.warn?.(`${address} is not served at ${ip}: ${(error as Error).message}`);
    }
  }
  if (servers.length === 0) throw absence;
  return { servers, port };
}
