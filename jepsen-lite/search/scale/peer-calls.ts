import { Frame } from '../../../proto/gen/peer.js';
import { PeerMethod } from '../../../src/multiraft/group-handle.js';
import type { SimCluster } from '../../sim/cluster.js';

export interface ObservedCall {
  readonly from: string;
  readonly to: string;
  readonly method: number;
  /** The method's key in `PeerMethod`. */
  readonly name: string;
}

const NAMES = new Map<number, string>(Object.entries(PeerMethod).map(([name, method]) => [method, name]));

/** Reports each unfragmented request between members as it arrives. Only frames for which `isWanted` holds are decoded. */
export function observeCalls(
  { network, nodes }: SimCluster,
  isWanted: (to: string) => boolean,
  listener: (call: ObservedCall) => void,
): void {
  const { onFrame } = network;
  network.onFrame = (from, to, bytes) => {
    onFrame?.(from, to, bytes);
    if (!isWanted(to) || !nodes.has(from) || !nodes.has(to)) return;
    for (const { method } of Frame.decode(bytes).calls) listener({ from, to, method, name: NAMES.get(method) ?? '' });
  };
}
