// Finds endpoints in DNS SRV records, for --discovery-srv.

import { resolveSrv } from 'node:dns/promises';
import { Exit, ExitError } from '../exit.js';
import type { GlobalOptions } from '../syntax/flag.js';
import type { Warn } from '../text.js';

type DiscoveryOptions = Pick<GlobalOptions, 'discoverySrv' | 'discoverySrvName' | 'insecureDiscovery'>;
export type ResolveSrv = (name: string) => Promise<readonly { readonly name: string; readonly port: number }[]>;

/** Returns at least one URL, those with TLS first. Throws ExitError. */
export async function discoverEndpoints(
  { discoverySrv, discoverySrvName, insecureDiscovery }: DiscoveryOptions,
  warn: Warn,
  resolve: ResolveSrv = resolveSrv,
): Promise<string[]> {
  const suffix = discoverySrvName === '' ? '' : `-${discoverySrvName}`;
  const failures: string[] = [];
  const lookUp = async (service: string, scheme: string): Promise<string[]> => {
    const record = `_${service}${suffix}._tcp.${discoverySrv}`;
    try {
      return (await resolve(record)).map(({ name, port }) => `${scheme}://${name}:${port}`);
    } catch (error) {
      failures.push(`${record}: ${(error as NodeJS.ErrnoException).code ?? (error as Error).message}`);
      return [];
    }
  };
  const [secure, plain] = await Promise.all([lookUp('etcd-client-ssl', 'https'), lookUp('etcd-client', 'http')]);
  if (!insecureDiscovery) for (const url of plain) warn(`${url} is skipped because of --insecure-discovery=false`);
  const endpoints = insecureDiscovery ? [...secure, ...plain] : secure;
  if (endpoints.length > 0) return endpoints;
  const causes = failures.length === 0 ? '' : ` (${failures.join('; ')})`;
  throw new ExitError(Exit.error, `--discovery-srv: ${discoverySrv} has no usable SRV record${causes}`);
}
