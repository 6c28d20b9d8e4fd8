// Counts elections by Raft terms, so that a failed campaign and the re-election of a leader count too.

import { DiagnosticsService } from '../../../proto/gen/diagnostics.js';
import { MaintenanceService } from '../../../proto/gen/rpc.js';
import type { Member } from '../../support/harness/member.js';
import type { Deployment } from '../deployment.js';

/** The term of each Raft group. */
export type Terms = ReadonlyMap<number, number>;

/** Each figure is that of the group with the most, because etcd has only one group. */
export interface LeaderChanges {
  /** New terms, except for the transfers. */
  readonly elections: number;
  /** New terms that follow a leader's request to take over. */
  readonly transfers: number;
}

/** The views that Hexkeep's running members have of their Raft groups. The metrics omit the system group. */
export async function groupsOf(cluster: Deployment): Promise<{ group: number; term: number; leader?: Member }[]> {
  const views = cluster.running.map(async (member) => {
    const { reports } = await cluster.caller(member).unary(DiagnosticsService.report, {});
    const own = reports.find(({ name }) => name === member.name);
    if (own === undefined) throw new Error(`${member.name} does not report on itself`);
    return own.groups.map(({ group, term, leaderMemberId }) => ({
      group,
      term,
      ...(leaderMemberId === own.memberId && { leader: member }),
    }));
  });
  return (await Promise.all(views)).flat();
}

/** Skips members that do not respond, as one that still waits for a snapshot. That can only lower etcd's count. */
async function etcdGroupsOf(cluster: Deployment): Promise<{ group: number; term: number }[]> {
  const statuses = await Promise.allSettled(
    cluster.running.map((member) => cluster.caller(member).unary(MaintenanceService.status, {})),
  );
  const terms = statuses.flatMap((one) => (one.status === 'fulfilled' ? [Number(one.value.raftTerm)] : []));
  if (terms.length === 0) throw new Error('no member reports its term');
  return terms.map((term) => ({ group: 0, term }));
}

export async function termsOf(cluster: Deployment): Promise<Terms> {
  const groups = await (cluster.kind === 'hexkeep' ? groupsOf(cluster) : etcdGroupsOf(cluster));
  const terms = new Map<number, number>();
  for (const { group, term } of groups) terms.set(group, Math.max(term, terms.get(group) ?? 0));
  return terms;
}

/** `logs` has the lines of all members. etcd transfers leadership only on request or when it stops. */
export function leaderChanges(before: Terms, after: Terms, logs: string): LeaderChanges {
  const transferred = (logs.match(/^\{.*"received a leadership transfer".*\}$/gm) ?? []).map(
    (line) => JSON.parse(line) as { group: number; term: number },
  );
  let [elections, transfers] = [0, 0];
  for (const [id, last] of after) {
    const first = before.get(id) ?? 0;
    const own = transferred.filter(({ group, term }) => group === id && term >= first && term < last);
    const { size } = new Set(own.map(({ term }) => term));
    transfers = Math.max(transfers, size);
    elections = Math.max(elections, last - first - size);
  }
  return { elections, transfers };
}
