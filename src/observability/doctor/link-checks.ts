// Checks of the links between members.

import { Severity } from '../../../proto/gen/diagnostics.js';
import { type Check, type Evidence, isRunning, type Member, memberOf, type Problem, settingOf } from './evidence.js';
import { loopMicros } from './latency-checks.js';
import { bytesText, listText, microsText } from './wording.js';

const ROUND_TRIP_MICROS_MAX = 100_000;
const QUEUED_BYTES_MAX = 256 * 1024;
/** In about a minute. */
const INTERRUPTIONS_MAX = 2;

interface Link {
  readonly ends: readonly [Member, Member];
  readonly isConnected: boolean;
  readonly roundTripMicros: number;
  readonly isSlow: boolean;
  readonly queuedBytes: number;
  readonly interruptions: number;
  readonly isUnproven: boolean;
}

/** The links between running members, each once. Its state and round trip are the better of its two views. */
function linksOf(evidence: Evidence): Link[] {
  const { reports } = evidence;
  return reports.flatMap((near, i) =>
    near.peers.flatMap((view) => {
      const farIndex = reports.findIndex(({ memberId }) => memberId === view.memberId);
      if ((farIndex >= 0 && farIndex < i) || !isRunning(evidence, view.memberId)) return [];
      const far = reports[farIndex];
      const views = [view, ...(far?.peers.filter(({ memberId }) => memberId === near.memberId) ?? [])];
      const measured = views.map((each) => each.roundTripMicros).filter((micros) => micros > 0);
      const roundTripMicros = measured.length === 0 ? 0 : Math.min(...measured);
      const isConnected = views.some((each) => each.isConnected);
      // A cluster that spans regions has a longer heartbeat interval.
      const allowedMicros = Math.max(
        ROUND_TRIP_MICROS_MAX,
        1_000 * (Number.parseInt(settingOf(near, 'heartbeat-interval'), 10) || 0),
      );
      const isSlow = isConnected && roundTripMicros > allowedMicros + loopMicros(near) + loopMicros(far);
      const queuedBytes = Math.max(...views.map(({ quality }) => quality?.queuedBytes ?? 0));
      const interruptions = Math.max(...views.map(({ quality }) => quality?.interruptions ?? 0));
      const isUnproven = views.some(({ quality }) => quality?.isUnproven === true);
      const ends = [near, memberOf(evidence, view.memberId)] as const;
      return { ends, isConnected, roundTripMicros, isSlow, queuedBytes, interruptions, isUnproven };
    }),
  );
}

const endsText = ({ ends }: Link): string => `${ends[0].name} and ${ends[1].name}`;

export const brokenLinks = (evidence: Evidence): Link[] => linksOf(evidence).filter(({ isConnected }) => !isConnected);

const NO_CONNECTION = {
  cause: 'Both are running, but there is no connection between them.',
  action:
    'Check the firewall, the peer URLs in "kvctl member list" and the peer certificates. Their logs give the reason. Until then, do not restart the other members.',
};

const NO_PROOF = {
  cause: 'One of them can connect to the other, but cannot prove that it is a member, which a login requires.',
  action:
    'Let each reach the other at its peer URL in "kvctl member list", or give them peer certificates. Until then, do not restart the other members.',
};

export const brokenLink: Check = (evidence) =>
  brokenLinks(evidence).map((link) => ({
    severity: Severity.WARNING,
    summary: `${endsText(link)} cannot reach each other.`,
    ...(link.isUnproven ? NO_PROOF : NO_CONNECTION),
    members: link.ends,
  }));

const isCongested = ({ queuedBytes }: Link): boolean => queuedBytes > QUEUED_BYTES_MAX;

/** Congestion is judged by the send queue, because the probes of the round trip overtake queued data. */
export const slowLink: Check = (evidence) => {
  const links = linksOf(evidence);
  const congested = links.filter(isCongested).map((link) => ({
    severity: Severity.WARNING,
    summary: `The link between ${endsText(link)} is congested.`,
    cause: `${bytesText(link.queuedBytes)} are waiting to be sent, at the median.`,
    action:
      'Give that path more bandwidth, or write less; "kvctl top" shows who writes. This is normal while a member catches up.',
    members: link.ends,
  }));
  return [...congested, ...longRoundTrips(links.filter((link) => !isCongested(link)))];
};

const longRoundTrips = (links: readonly Link[]): Problem[] => {
  const slow = links.filter(({ isSlow }) => isSlow);
  const fast = links.filter(({ isSlow, roundTripMicros }) => !isSlow && roundTripMicros > 0);
  const fastMicros = Math.max(0, ...fast.map(({ roundTripMicros }) => roundTripMicros));
  // A link between busy members can take longer than a slow link.
  const isContrast = fast.length > 0 && slow.every(({ roundTripMicros }) => roundTripMicros > fastMicros);
  const comparison = isContrast ? ` Other links take at most ${microsText(fastMicros)}.` : '';
  const action =
    'Look for congestion and packet loss on that path. If the distance is intended, set --heartbeat-interval above the round trip and --election-timeout to ten times that.';
  const touches = ({ ends }: Link, { memberId }: Member): boolean => ends.some((end) => end.memberId === memberId);
  const common = slow[0]?.ends.find((end) => links.every((link) => link.isSlow === touches(link, end)));
  if (common !== undefined && slow.length > 1) {
    const trips = slow.map((link) => `${microsText(link.roundTripMicros)} between ${endsText(link)}`);
    const cause = `A round trip takes ${listText(trips)}.${comparison}`;
    return [
      {
        severity: Severity.WARNING,
        summary: `The network of ${common.name} is slow.`,
        cause,
        action,
        members: [common],
      },
    ];
  }
  return slow.map((link) => ({
    severity: Severity.WARNING,
    summary: `The link between ${endsText(link)} is slow.`,
    cause: `A round trip takes ${microsText(link.roundTripMicros)}.${comparison}`,
    action,
    members: link.ends,
  }));
};

export const unstableLink: Check = (evidence) =>
  linksOf(evidence)
    .filter(({ interruptions }) => interruptions > INTERRUPTIONS_MAX)
    .map((link) => ({
      severity: Severity.WARNING,
      summary: `The link between ${endsText(link)} is unstable.`,
      cause: `It was reset or stalled ${link.interruptions} times in the last minute.`,
      action:
        'Look for packet loss, and for a proxy, sidecar or NAT that closes connections on that path. A member that pauses has the same effect.',
      members: link.ends,
    }));

export const oneWayLink: Check = (evidence) =>
  evidence.reports.flatMap((near) =>
    near.peers.flatMap(({ memberId, isConnected, quality }) => {
      if (!isConnected || !quality?.dialError) return [];
      const far = memberOf(evidence, memberId);
      return {
        severity: Severity.WARNING,
        summary: `${near.name} cannot open a connection to ${far.name}.`,
        cause: `They use a connection that ${far.name} has opened. The last attempt failed: ${quality.dialError}.`,
        action: `Check the firewall, the peer URL of ${far.name} in "kvctl member list" and the peer certificates.`,
        members: [near, far],
      };
    }),
  );
