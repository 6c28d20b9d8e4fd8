// Before a member starts: is this process the one that its cluster expects at the member's peer URLs, or does it run on
// a clone of that member's volume? Other URLs alone prove nothing. As in etcd, --initial-advertise-peer-urls may be
// outdated or omitted after the first start, and the local member table may lack a `member update`.

import type { MemberAnswer } from '../../proto/gen/peer.js';
import { Frame } from '../../proto/gen/peer.js';
import type { Member } from '../../proto/gen/rpc.js';
import { addressOf, type NodeConfig } from '../config.js';
import { limits } from '../limits.js';
import { decodeOrEmpty, queryMember } from '../multiraft/transport/member-query.js';
import { type Contradiction, savingFirst } from '../multiraft/transport/place-check.js';
import type { NodeId } from '../raft/raft-types.js';
import type { Link, Listener, Runtime } from '../runtime/ports.js';
import { AGAIN, retry, retryPauses } from '../runtime/retry.js';

export interface AddressCheck {
  readonly config: NodeConfig;
  readonly runtime: Runtime;
  readonly clusterId: bigint;
  readonly incarnation: bigint;
  readonly self: NodeId;
  /** The name of the member's previous start, if that is recorded. */
  readonly formerName: string | undefined;
  readonly members: ReadonlyMap<NodeId, Member>;
  /** See PlaceCheck. */
  readonly hasOwnQuorum: boolean;
  /** Asks the other members what they know about this one. */
  readonly ask: () => Promise<readonly MemberAnswer[]>;
}

/** Resolves to undefined if the member may start. It must not listen yet. Rejects with ConfigError if a port is in use. */
export async function checkAddress(check: AddressCheck): Promise<Contradiction | undefined> {
  const { config, runtime, self, formerName, members } = check;
  const { name, dataDir, advertisePeerUrls, listenPeerUrls, initialCluster } = config;
  const own = [
    ...advertisePeerUrls,
    ...listenPeerUrls,
    ...(initialCluster.find((m) => m.name === name)?.peerUrls ?? []),
  ];
  const isOwn = (urls: readonly string[]): boolean => urls.some((url) => own.includes(url));
  const listed = members.get(self);
  if (listed === undefined || listed.peerURLs.length === 0 || isOwn(listed.peerURLs)) return undefined;
  // A copy of a whole cluster may run anywhere, unless its flags say that it joins an existing one.
  if (members.size === 1 && (config.initialClusterState === 'new' || config.forceNewCluster === true)) return undefined;

  const id = self.toString(16);
  const urls = listed.peerURLs.join(',');
  const names = [formerName ?? '', listed.name].filter((known) => known !== '');
  const owner = `${dataDir} holds the data of member ${id} (${JSON.stringify(names[0] ?? '')}) at ${urls}`;
  const update = `kvctl member update ${id} --peer-urls=${advertisePeerUrls.join(',')}`;
  const isRenamed = names.length > 0 && !names.includes(name);
  const deadlineMs = runtime.clock.monotonicMs() + limits.joinTimeoutMs;
  return retry(runtime, { pauseMs: retryPauses.unreachableMs }, async () => {
    const found = await whoIsAt(listed.peerURLs, check);
    if (found === 'this process') return undefined;
    const reports = await check.ask();
    if (reports.some((report) => report.members.some((m) => m.memberId === self && isOwn(m.peerUrls))))
      return undefined;
    if (found === 'another process') {
      const reason = `${owner}, which is running there, so this directory is a copy. Start ${name} with its own volume, or empty the directory and add ${name} as a new member`;
      if (check.hasOwnQuorum) return { reason: `${reason}. ${savingFirst(dataDir)}`, isReplaceable: false };
      return { reason, isReplaceable: true };
    }
    if (!isRenamed) {
      const fields = { listed: urls, advertised: advertisePeerUrls.join(',') };
      runtime.logger.warn(fields, `the listed peer URLs do not lead to this member; if it has moved, run "${update}"`);
      return undefined;
    }
    // A host name may resolve late, and the peers that know of an update may be starting too.
    if (runtime.clock.monotonicMs() < deadlineMs) return AGAIN;
    const reason = `${owner}, but this is ${JSON.stringify(name)} at ${advertisePeerUrls.join(',')}. If the directory is a copy or another member's volume, start ${name} with its own volume or an empty one. If the member has moved, start it with its former --name, and run "${update}"`;
    return { reason, isReplaceable: false };
  });
}

/** Listens briefly, to recognise a query that comes back to this process. */
async function whoIsAt(
  urls: readonly string[],
  { config, runtime, clusterId, incarnation, self }: AddressCheck,
): Promise<'this process' | 'another process' | undefined> {
  const refused = `this member is starting (${runtime.random.uint64().toString(16)}); retry`;
  const links = new Set<Link>();
  const accept = (link: Link): void => {
    links.add(link);
    link.onFrame((bytes) => {
      if (decodeOrEmpty(bytes).query?.memberId === self) link.send(Frame.encode({ answer: { refused } }));
      link.close();
    });
  };
  const listeners: Listener[] = [];
  try {
    for (const url of config.listenPeerUrls) listeners.push(await runtime.network.listen(addressOf(url), accept));
    const query = { clusterId, memberId: self };
    const responses = await Promise.all(urls.map((url) => queryMember(runtime, addressOf(url), query)));
    if (responses.some((response) => response?.refused === refused)) return 'this process';
    const isSameMember = responses.some(
      (r) => r?.clusterId === clusterId && r.lineage?.memberId === self && r.lineage.incarnationId === incarnation,
    );
    return isSameMember ? 'another process' : undefined;
  } finally {
    for (const link of links) link.close();
    await Promise.all(listeners.map((listener) => listener.close()));
  }
}
