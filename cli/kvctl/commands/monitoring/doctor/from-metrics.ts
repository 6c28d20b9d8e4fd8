// The diagnosis when no member can make one. Without a quorum nobody can log in, and a member that has restarted serves
// no RPC, but /metrics still shows which peers it reaches.

import { type DoctorResponse, type Finding, Severity } from '../../../../../proto/gen/diagnostics.js';
import { listText } from '../../../../../src/observability/doctor/wording.js';

const PEER_UP = /^hexkeep_peer_up\{peer="([0-9a-f]+)"\} ([01])$/gm;
const OWN_ID = /^etcd_server_id\{server_id="([0-9a-f]+)"\}/m;
const NO_LEADER = /^etcd_server_has_leader 0$/m;

/** `names` is by hexadecimal member ID. Returns undefined unless every member lacks a leader. */
export function diagnoseFromMetrics(
  texts: readonly string[],
  names: ReadonlyMap<string, string>,
  timeMs: number,
): DoctorResponse | undefined {
  if (texts.length === 0 || !texts.every((text) => NO_LEADER.test(text))) return undefined;
  const responding = new Set(texts.flatMap((text) => OWN_ID.exec(text)?.[1] ?? []));
  const peers = texts.flatMap((text) =>
    Array.from(text.matchAll(PEER_UP), ([, id = '', up]) => ({ id, isUp: up === '1' })),
  );
  const all = new Set([...responding, ...peers.map(({ id }) => id)]);
  const nameOf = (id: string): string => names.get(id) || id;
  const missing = [...all]
    .filter((id) => !responding.has(id) && !peers.some((peer) => peer.id === id && peer.isUp))
    .sort((a, b) => (nameOf(a) < nameOf(b) ? -1 : 1));
  const members = missing.map(nameOf);
  const limit = 'The other checks could not run, because no member accepts the request without a quorum.';
  const finding: Finding = {
    severity: Severity.CRITICAL,
    members,
    memberIds: missing.map((id) => BigInt(`0x${id}`)),
    ...(missing.length > 0
      ? {
          check: 'quorum-lost',
          summary: 'There is no quorum: writes and linearizable reads fail.',
          cause: `The members at the endpoints have no leader and cannot reach ${listText(members)}. ${limit}`,
          action:
            'Start the missing members. If they are running, run kvctl doctor with their endpoints. If they are lost for good, follow docs/guide/runbooks.md#the-quorum-is-lost.',
        }
      : {
          check: 'no-leader',
          summary: 'There is no leader: writes and linearizable reads fail.',
          cause: `The members at the endpoints have not elected one. ${limit}`,
          action: 'Check the links between the members, their disks and their logs.',
        }),
  };
  return {
    findings: [finding],
    checks: [finding.check],
    members: all.size,
    membersResponding: responding.size,
    failuresTolerated: 0,
    lacksUsage: false,
    timeMs,
  };
}
