// Makes members forward their writes as those of cluster version 5 do, which need the whole response from the leader.

import { Frame, type PeerCall } from '../../../proto/gen/peer.js';
import { Submit, SubmitMany } from '../../../proto/gen/remote.js';
import { PeerMethod } from '../../../src/multiraft/group-handle.js';
import type { SimCluster } from '../../sim/cluster.js';

const earlier = (command: Submit): Submit => ({ ...command, servesDeferredReads: false });

function bodyOf({ method, body }: PeerCall): Uint8Array {
  if (method === PeerMethod.submit) return Submit.encode(earlier(Submit.decode(body)));
  if (method !== PeerMethod.submitMany) return body;
  return SubmitMany.encode({ commands: SubmitMany.decode(body).commands.map(earlier) });
}

export function forwardAsEarlierRelease({ network, nodes, world }: SimCluster, forMs: number): void {
  const { mangle } = network;
  network.mangle = (from, to, bytes) => {
    if (!nodes.has(from) || !nodes.has(to)) return mangle?.(from, to, bytes);
    const whole = Frame.decode(bytes);
    const frame = Frame.encode({ ...whole, calls: whole.calls.map((call) => ({ ...call, body: bodyOf(call) })) });
    return mangle?.(from, to, frame) ?? [{ frame, lateMs: 0 }];
  };
  world.after(forMs, () => {
    network.mangle = mangle;
  });
}
