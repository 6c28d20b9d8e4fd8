// Derives a verdict from the state hashes of a group's replicas.

import type { StateHashResponse } from '../../proto/gen/divergence.js';
import type { NodeId } from '../raft/raft-types.js';

export type Verdict =
  /** A quorum of voters has the same keys, and no replica that responded differs in anything. */
  | { readonly kind: 'match' }
  /** No difference was found, but too few replicas responded. */
  | { readonly kind: 'inconclusive' }
  /** These replicas differ from a quorum of voters. */
  | { readonly kind: 'minority'; readonly members: readonly NodeId[] }
  /**
   * Voters differ and no hash has a quorum. `isFinal`: the voters that did not respond could not complete a quorum
   * either.
   */
  | { readonly kind: 'noMajority'; readonly isFinal: boolean };

type Responses = ReadonlyMap<NodeId, StateHashResponse>;

function judgePart(voters: readonly NodeId[], responses: Responses, part: 'keys' | 'history' | 'tables'): Verdict {
  const hashes = [...responses]
    .map(([id, response]) => ({ id, hash: Buffer.from(response[part]).toString('hex') }))
    .filter(({ hash }) => hash !== '');
  const votes = hashes.filter(({ id }) => voters.includes(id)).map(({ hash }) => hash);
  const counts = votes.map((hash) => votes.filter((other) => other === hash).length);
  const most = Math.max(0, ...counts);
  const quorum = Math.floor(voters.length / 2) + 1;
  if (most >= quorum) {
    const members = hashes.filter(({ hash }) => hash !== votes[counts.indexOf(most)]).map(({ id }) => id);
    return members.length === 0 ? { kind: 'match' } : { kind: 'minority', members };
  }
  if (most === votes.length) return { kind: 'inconclusive' };
  return { kind: 'noMajority', isFinal: most + voters.length - votes.length < quorum };
}

/** Learners are checked against the voters' hash, but do not count towards the quorum. */
export function judge(voters: readonly NodeId[], responses: Responses): Verdict {
  const keys = judgePart(voters, responses, 'keys');
  const all = [keys, judgePart(voters, responses, 'history'), judgePart(voters, responses, 'tables')];
  if (all.some((verdict) => verdict.kind === 'noMajority' && verdict.isFinal)) {
    return { kind: 'noMajority', isFinal: true };
  }
  const members = [...new Set(all.flatMap((verdict) => (verdict.kind === 'minority' ? verdict.members : [])))];
  if (members.length > 0) return { kind: 'minority', members };
  return all.find(({ kind }) => kind === 'noMajority') ?? keys;
}
