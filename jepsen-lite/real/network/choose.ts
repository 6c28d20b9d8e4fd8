import { NamespaceNetwork, namespacesAvailable } from './namespaces.js';
import { ProxyNetwork } from './proxies.js';
import type { Network, NetworkKind } from './types.js';

/**
 * Creates a network of the given kind; by default, namespaces if available. Rejects if the requested kind is
 * unavailable.
 */
export async function chooseNetwork(nodes: readonly string[], folder: string, kind?: NetworkKind): Promise<Network> {
  if (kind === 'proxies') return ProxyNetwork.create(nodes, folder);
  const possible = await namespacesAvailable();
  if (possible.ok) return NamespaceNetwork.create(nodes, folder);
  if (kind === undefined) return ProxyNetwork.create(nodes, folder);
  throw new Error(`network namespaces are not available: ${possible.why}`);
}
