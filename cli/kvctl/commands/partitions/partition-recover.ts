// `kvctl partition recover`: previews or runs the recovery of partitions that have lost their quorum.

import { setTimeout as sleep } from 'node:timers/promises';
import {
  type PartitionRecoverRequestInit,
  type PartitionRecoverResponse,
  PartitionsService,
  type RecoveredPartition,
  type RecoveryMember,
  RecoveryPhase,
} from '../../../../proto/gen/hexkeep.js';
import { countText } from '../../../../src/observability/doctor/wording.js';
import { escapeControlCharacters } from '../../../../src/terminal-text.js';
import type { Context } from '../../context.js';
import { ExitError, refuse } from '../../exit.js';
import type { Run } from '../../syntax/command-spec.js';
import { formatTime } from '../../syntax/point-in-time.js';
import { fromUtf8, toUtf8, warn } from '../../text.js';
import { type Backups, readBackups, sendKeys } from './partition-backups.js';

const POLL_MS = 200;
const PHASES = ['planned', 'fenced', 'chosen', 'recovered'] as const;
/** With authentication enabled, a member without a system quorum fails the request before it can explain this itself. */
const NO_QUORUM_HINT =
  'If most members are lost, use "kvctl snapshot save --data-dir" on the stopped members, or start one with --force-new-cluster.';

export const recover: Run = async (context) => {
  const options = context.options<{ readonly lost: string; readonly confirm: string; readonly fromBackup: string }>();
  const lost = toUtf8(options.lost).split(',');
  if (lost.includes('')) refuse('--lost needs the names or IDs of the lost members, as "member list" shows them');
  const { confirm, fromBackup } = options;
  const restores = fromBackup !== '';
  if (confirm.startsWith('restore-') && !restores)
    refuse('this plan restores keys from a backup: give the same --from-backup as in its preview');
  if (confirm.startsWith('give-up-') && restores)
    refuse(
      'this plan was previewed without --from-backup, and discards the lost keys: to restore them, run the command with --from-backup and without --confirm',
    );
  const request = (fields: PartitionRecoverRequestInit = {}): Promise<PartitionRecoverResponse> =>
    context.ask(PartitionsService.recover, { lost, confirm, restores, ...fields }, 'write');
  // The backup is read before the recovery begins, so that an unusable one changes nothing.
  let response = await request(restores ? { confirm: '' } : {}).catch(withHint);
  const backups: Backups = restores ? await readBackups(context, fromBackup, response) : new Map();
  if (restores && confirm !== '') {
    response = await request();
    for (const { partition, awaitsKeys } of response.partitions) {
      const contents = backups.get(partition);
      if (!awaitsKeys) continue;
      if (contents === undefined)
        refuse('the recovery now needs the backup of another partition: run this command again');
      await sendKeys(partition, contents, (keys) => request({ keys }));
    }
  }
  for (let reported = ''; confirm !== '' && response.phase !== RecoveryPhase.RECOVERED;) {
    if (response.waitingFor !== '' && response.waitingFor !== reported) warn(printable(response.waitingFor));
    reported = response.waitingFor;
    await sleep(POLL_MS);
    response = await request().catch((error: unknown) => {
      warn('the recovery continues in the cluster; run this command again to wait for it');
      throw error;
    });
  }
  await print(context, response, backups);
};

function withHint(error: unknown): never {
  if (error instanceof ExitError && /no leader|timed out|deadline exceeded/.test(error.message)) warn(NO_QUORUM_HINT);
  throw error;
}

const printable = (text: string): string => fromUtf8(escapeControlCharacters(text));
const label = ({ memberId, name }: RecoveryMember): string =>
  name === '' ? memberId.toString(16) : `${escapeControlCharacters(name)} (${memberId.toString(16)})`;
const slotRanges = ({ slots }: RecoveredPartition): string =>
  slots.flatMap((first, i) => (i % 2 === 0 ? [`${first}-${slots[i + 1]}`] : [])).join(' ');

const prefixesOf = ({ prefixes }: RecoveredPartition): string =>
  prefixes.map((prefix) => escapeControlCharacters(Buffer.from(prefix).toString())).join(' ');
const completeUpTo = ({ partition }: RecoveredPartition, backups: Backups): number =>
  backups.get(partition)?.revision ?? 0;

async function print(context: Context, response: PartitionRecoverResponse, backups: Backups): Promise<void> {
  const { header, phase, plan, lost, partitions, revision, waitingFor } = response;
  const lostIds = lost.map(({ memberId }) => memberId);
  const summary = [
    ['phase', PHASES[phase] ?? String(phase)],
    ['plan', plan],
    ['lost', lostIds],
    ['compact_revision', revision],
    ['waiting_for', waitingFor],
  ] as const;
  const partitionRecords = partitions.map(
    (one) =>
      [
        ['partition', one.partition],
        ['voters', one.voters],
        ['lost_voters', one.voters.filter((id) => lostIds.includes(id))],
        ['may_lose_after_revision', one.replicas[0]?.revision ?? completeUpTo(one, backups)],
        ['slots', slotRanges(one)],
        ['prefixes', fromUtf8(prefixesOf(one))],
        ['source', one.founder === undefined ? 'replica' : one.restores ? 'backup' : 'none'],
      ] as const,
  );
  const replicaRecords = partitions.flatMap(({ partition, replicas }) =>
    replicas.map(
      (replica, i) =>
        [
          ['partition', partition],
          ['member', replica.memberId],
          ['name', replica.name],
          ['last_term', replica.lastTerm],
          ['last_index', replica.lastIndex],
          ['revision', replica.revision],
          ['kept', i === 0],
        ] as const,
    ),
  );
  const more = [
    { title: 'partitions', records: partitionRecords },
    { title: 'replicas', records: replicaRecords },
  ];
  (await context.printer()).report({
    header,
    title: 'recovery',
    records: [summary],
    more,
    picture: describe(response, backups),
  });
}

/** What happens to a partition that `founder` creates again. */
export function describeCreation(one: RecoveredPartition, founder: RecoveryMember, backups: Backups): string[] {
  const backup = backups.get(one.partition);
  const lines = [`  no replica survives: it is created again on ${label(founder)}`];
  if (!one.restores) lines.push('  ALL ITS KEYS WILL BE LOST. To restore them instead, preview with --from-backup');
  else if (backup !== undefined) {
    lines.push(
      `  restore ${countText(backup.keys, 'key')} from the backup, which ends at ${formatTime(backup.head.timeMs)}`,
      `  leave out ${countText(backup.leasedKeys, 'key')} with a lease, so that no former owner returns`,
      `  writes after revision ${backup.revision} may be missing`,
    );
  }
  if (one.lostRegions.length > 0) {
    const regions = escapeControlCharacters(one.lostRegions.join(', '));
    lines.push(`  ITS VALUES ARE STORED OUTSIDE ${regions}, until a member joins there`);
  }
  return lines;
}

function describe(response: PartitionRecoverResponse, backups: Backups): string {
  const { phase, plan, lost, partitions, revision, waitingFor } = response;
  const lines = partitions.flatMap((one) => {
    const keys = one.prefixes.length > 0 ? `prefixes: ${prefixesOf(one)}` : `slots: ${slotRanges(one) || 'none'}`;
    const title = `Partition ${one.partition} (${keys})`;
    if (one.founder !== undefined) return [title, ...describeCreation(one, one.founder, backups)];
    const lostVoters = lost.filter(({ memberId }) => one.voters.includes(memberId));
    return [
      title,
      `  lost voters: ${lostVoters.map(label).join(', ') || 'none'} of ${one.voters.length}`,
      ...one.replicas.map(
        (r, i) =>
          `  ${i === 0 ? 'keep' : 'replace'} ${label(r)}: term ${r.lastTerm}, index ${r.lastIndex}, revision ${r.revision}`,
      ),
      `  writes after revision ${one.replicas[0]?.revision ?? 0} may be missing`,
    ];
  });
  const members = lost.map(label).join(', ');
  if (phase === RecoveryPhase.PLANNED) {
    lines.push(
      `The recovery removes ${members} permanently, and compacts the history of these partitions.`,
      `Nothing has changed yet. To recover, run this command again with --confirm=${plan}`,
    );
  } else if (phase === RecoveryPhase.RECOVERED) {
    lines.push(`Recovered without ${members}. These partitions are compacted at revision ${revision}.`);
  } else {
    lines.push(`The recovery is in progress. To wait for it, run this command again with --confirm=${plan}`);
    if (waitingFor !== '') lines.push(escapeControlCharacters(waitingFor));
  }
  return `${lines.join('\n')}\n`;
}
