// etcdserverpb.Cluster.

import { createHash } from 'node:crypto';
import { ClusterService, Member } from '../../../proto/gen/rpc.js';
import { hasValidHost } from '../../config.js';
import { errors } from '../../errors.js';
import type { NodeServices } from '../../kv/node-services.js';
import type { RpcMethod } from '../../rpc/handlers.js';
import type { Api } from '../api.js';

/** Lists all members by ascending ID, as etcd does. A member has no name until it has published one. */
export function listMembers(services: Pick<NodeServices, 'router'>): Member[] {
  const { store } = services.router.system;
  const { voters, votersOutgoing, learners, learnersNext } = store.confState;
  const { members, removed } = store.memberTable;
  // State written by the first release lists a member only after it has published itself, so add the IDs from the Raft
  // configuration.
  const ids = new Set([...members.keys(), ...voters, ...votersOutgoing, ...learners, ...learnersNext]);
  return [...ids]
    .filter((id) => !removed.has(id))
    .sort((a, b) => (a < b ? -1 : a > b ? 1 : 0))
    .map((id) => members.get(id) ?? { ...Member.empty(), ID: id, isLearner: learners.includes(id) });
}

/**
 * Returns the peer URLs sorted as in etcd. Throws invalidMemberUrls if the list is empty or has an invalid or duplicate
 * URL.
 */
function checkedUrls(urls: readonly string[]): string[] {
  const valid = (text: string): boolean => {
    if (/^unixs?:\/\/[^\s,?#\0]*[^\s,?#\0/]$/.test(text)) return true;
    const match = /^https?:\/\/([^/?#@]+):(\d{1,5})\/?$/.exec(text);
    return match !== null && Number(match[2]) <= 65_535 && hasValidHost(text);
  };
  if (urls.length === 0 || !urls.every(valid) || new Set(urls).size < urls.length) throw errors.invalidMemberUrls();
  return urls.map((url) => url.replace(/\/$/, '')).sort();
}

/**
 * Derives an ID from the URLs, the cluster ID and the time, as etcd does, so that a member re-added with the same URLs
 * gets a new ID.
 */
function newMemberId(
  { clusterId, runtime }: Pick<NodeServices, 'clusterId' | 'runtime'>,
  urls: readonly string[],
): bigint {
  const text = `${urls.join('')}${clusterId.toString(16)}${runtime.clock.wallMs()}${runtime.random.uint64()}`;
  return createHash('sha1').update(text).digest().readBigUInt64BE(0);
}

export function createClusterMethods(api: Api): RpcMethod[] {
  const { interceptor, answers, services } = api;
  const { auth, membership, router } = services;
  const { system } = router;
  // etcd returns no revision in these responses.
  const now = () => ({ header: answers.header(0), members: listMembers(services) });
  return [
    interceptor.unary(ClusterService.memberList, async (request) => {
      if (request.linearizable) await system.readIndex();
      return now();
    }),
    interceptor.unary(ClusterService.memberAdd, async ({ peerURLs, isLearner }, context) => {
      const urls = checkedUrls(peerURLs);
      const member = { ...Member.empty(), ID: newMemberId(services, urls), peerURLs: urls, isLearner };
      await membership.add(member, auth.callerOf(context));
      return { ...now(), member };
    }),
    interceptor.unary(ClusterService.memberRemove, async ({ ID }, context) => {
      await membership.remove(ID, auth.callerOf(context));
      return now();
    }),
    interceptor.unary(ClusterService.memberUpdate, async ({ ID, peerURLs }, context) => {
      await membership.update(ID, checkedUrls(peerURLs), auth.callerOf(context));
      return now();
    }),
    interceptor.unary(ClusterService.memberPromote, async ({ ID }, context) => {
      await membership.promote(ID, auth.callerOf(context));
      return now();
    }),
  ];
}
