// The checks of whether the members have space for the replicas that are missing, or would be after a failure.

import { Severity, type SpaceNeed, type SpaceNeeds } from '../../../proto/gen/diagnostics.js';
import { shortageText } from '../../placement/space/space-rule.js';
import { type Check, type Evidence, highest, memberOf } from './evidence.js';
import { bytesText, countText, listText } from './wording.js';

const needsIn = ({ reports }: Evidence): SpaceNeeds[] => reports.flatMap(({ growth }) => growth?.spaceNeeds ?? []);

const bytesOf = (needs: readonly SpaceNeed[]): number => needs.reduce((sum, { bytes }) => sum + bytes, 0);

function replicasText(needs: readonly SpaceNeed[]): string {
  const partitions = [...new Set(needs.map(({ partition }) => String(partition)))];
  const noun = partitions.length === 1 ? 'partition' : 'partitions';
  return `${countText(needs.length, 'replica')} of ${noun} ${listText(partitions)} (${bytesText(bytesOf(needs))})`;
}

/** The most that each member lacks. */
function lacksText(evidence: Evidence, needs: readonly SpaceNeed[]): string {
  const ascending = [...needs].sort((a, b) => a.lackingBytes - b.lackingBytes);
  const largest = new Map(ascending.map((need) => [`${need.memberId} ${need.lacksDisk}`, need]));
  const texts = [...largest.values()].map(
    ({ memberId, lacksDisk, lackingBytes: bytes }) =>
      `${memberOf(evidence, memberId).name} ${shortageText({ of: lacksDisk ? 'disk' : 'quota', bytes })}`,
  );
  return listText(texts.sort());
}

export const replicaSpace: Check = (evidence) => {
  const needs = needsIn(evidence).find(({ memberIds }) => memberIds.length === 0)?.needs;
  if (needs === undefined) return [];
  const first = evidence.absent.length > 0 ? 'Start the members that are down, add' : 'Add';
  return [
    {
      severity: Severity.WARNING,
      summary: `No member has space for ${replicasText(needs)}.`,
      cause: 'Another copy would take the space that clients need. Writes continue, but fewer failures are tolerated.',
      action: `${first} members, or delete keys and compact. Otherwise ${lacksText(evidence, needs)}.`,
    },
  ];
};

export const repairSpace: Check = (evidence) => {
  const losses = needsIn(evidence).filter(({ memberIds }) => memberIds.length > 0);
  const worst = highest(losses, ({ needs }) => bytesOf(needs));
  if (worst === undefined) return [];
  const nameOf = ({ zone, memberIds: [id = 0n] }: SpaceNeeds): string =>
    zone === '' ? memberOf(evidence, id).name : `zone ${zone}`;
  const all = losses.flatMap(({ needs }) => needs);
  return [
    {
      severity: Severity.WARNING,
      summary: `The other members have no space to repair the loss of ${losses.length > 1 ? 'any of ' : ''}${listText(losses.map(nameOf).sort())}.`,
      cause: `Without ${nameOf(worst)}, ${replicasText(worst.needs)} would stay missing until it is replaced.`,
      action: `Add members, or delete keys and compact. Otherwise ${lacksText(evidence, all)}.`,
    },
  ];
};
