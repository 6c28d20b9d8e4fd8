import { type Partition, type PartitionListResponse, PartitionsService } from '../../../../proto/gen/hexkeep.js';
import { SYSTEM_GROUP } from '../../../../proto/slots.js';
import type { Context } from '../../context.js';
import { refuse } from '../../exit.js';
import type { Run } from '../../syntax/command-spec.js';
import { resolveMemberId } from '../../syntax/member-id.js';
import { toBytes, write } from '../../text.js';
import { reportKeyMove, untilMoved } from './moving-keys.js';
import { ringPicture } from './ring-picture.js';

/**
 * Whether a partition is the system group or holds data. The target of a split receives keys before it owns any hash
 * slots.
 */
export const isInUse = ({ number, slots, keys }: Pick<Partition, 'number' | 'slots' | 'keys'>): boolean =>
  number === SYSTEM_GROUP || slots > 0 || keys > 0;

export const list: Run = async (context) => {
  const response = await context.ask(PartitionsService.list, {}, 'read');
  await printList(context, response);
  reportKeyMove(response.keyMove);
};

async function printList(context: Context, response: PartitionListResponse): Promise<void> {
  const { writeOut } = context.global;
  const isTable = writeOut === 'table' || (writeOut === 'simple' && process.stdout.isTTY);
  // The other formats are read by scripts and have a stable layout, so they list every partition.
  if (!isTable) return (await context.printer()).partitionList(response);
  const { TablePrinter } = await import('../../output/table.js');
  const { all } = context.options<{ readonly all?: boolean }>();
  const partitions = response.partitions.filter((partition) => all === true || isInUse(partition));
  new TablePrinter().partitionList({ ...response, partitions });
  const spare = response.partitions.length - partitions.length;
  if (spare > 0)
    write(
      spare === 1
        ? '1 empty partition is hidden; --all shows it\n'
        : `${spare} empty partitions are hidden; --all shows them\n`,
    );
}

export const where: Run = async (context, [key = '']) => {
  if (key === '') refuse('partition where command needs one argument: the key');
  const response = await context.ask(PartitionsService.locate, { key: toBytes(key) }, 'read');
  (await context.printer()).partitionWhere(key, response);
};

function numberOf(command: string, text: string): number {
  if (!/^\d{1,9}$/.test(text)) return refuse(`${command}: "${text}" is not a partition number`);
  return Number(text);
}

export const show: Run = async (context, [text = '']) => {
  const partition = numberOf('partition show', text);
  const response = await context.ask(PartitionsService.show, { partition }, 'read');
  const { leaderMemberId, commitIndex } = response;
  const hasRegions = response.replicas.some(({ region }) => region !== '');
  const records = response.replicas.map((r) => {
    const role = r.memberId === leaderMemberId ? 'leader' : r.votes ? 'voter' : 'learner';
    const plan = r.wanted === r.votes ? 'stays' : r.wanted ? 'is to vote' : 'is to learn';
    return [
      ['member', r.memberId],
      ['name', r.name],
      ['zone', r.zone],
      ['role', role],
      ['plan', plan],
      ['entries_behind', Math.max(0, commitIndex - r.matchIndex)],
      ['heard_of', r.active],
      ...(hasRegions ? [['region', r.region] as const] : []),
    ] as const;
  });
  (await context.printer()).report({ header: response.header, title: 'replicas', records });
};

export const ring: Run = async (context) => {
  const response = await context.ask(PartitionsService.ring, {}, 'read');
  const records = response.partitions.map(
    (p) =>
      [
        ['partition', p.number],
        ['position', p.position],
        ['leader', p.leaderMemberId],
        ['voters', p.voters],
        ['wanted', p.wanted],
        ['target', p.target],
      ] as const,
  );
  const picture = ringPicture(response);
  (await context.printer()).report({ header: response.header, title: 'partitions', records, picture });
  reportKeyMove(response.keyMove);
};

export const move: Run = async (context, [text = '']) => {
  const partition = numberOf('partition move', text);
  const options = context.options<{ readonly from: string; readonly to: string }>();
  for (const flag of ['from', 'to'] as const)
    if (options[flag] === '') refuse(`--${flag} is missing: give a member's name or ID, as "member list" shows them`);
  const fromMember = await resolveMemberId(context, options.from);
  const toMember = await resolveMemberId(context, options.to);
  const request = { partition, fromMember, toMember };
  const response = await context.ask(PartitionsService.move, request, 'write');
  const records = [
    [
      ['partition', partition],
      ['wanted', response.wanted],
    ] as const,
  ];
  const [from, to] = [fromMember.toString(16), toMember.toString(16)];
  const picture = `The voting replica of partition ${partition} is moving from ${from} to ${to}: "partition show ${partition}" shows the progress\n`;
  (await context.printer()).report({ header: response.header, title: 'partitions', records, picture });
};

/** Parses a flag's value as a partition number. */
function partitionFlag(command: string, flag: string, text: string): number {
  if (!/^\d{1,9}$/.test(text)) return refuse(`${command}: --${flag} needs the number of a partition`);
  return Number(text);
}

async function findEmptyPartition(context: Context): Promise<number> {
  const { partitions } = await context.ask(PartitionsService.list, {}, 'read');
  // There is no other partition. Send the request anyway, so that the server's error explains why.
  if (partitions.length === 1) return SYSTEM_GROUP;
  const empty = partitions.find(
    ({ number, slots, regions }) => number !== SYSTEM_GROUP && slots === 0 && regions.length === 0,
  );
  return empty?.number ?? refuse('partition split: no partition is empty; choose the target with --to');
}

export const split: Run = async (context, [text = '']) => {
  const from = numberOf('partition split', text);
  const { to: given } = context.options<{ readonly to: string }>();
  const to = given === '' ? await findEmptyPartition(context) : partitionFlag('partition split', 'to', given);
  await context.ask(PartitionsService.split, { from, to, noWait: true }, 'write');
  await untilMoved(context, { partition: from, share: 1 / 2 });
  await list(context, []);
};

export const merge: Run = async (context, [text = '']) => {
  const from = numberOf('partition merge', text);
  const into = partitionFlag('partition merge', 'into', context.options<{ readonly into: string }>().into);
  await context.ask(PartitionsService.merge, { from, into, noWait: true }, 'write');
  await untilMoved(context, { partition: from, share: 1 });
  await list(context, []);
};

export const balance: Run = async (context) => {
  const { replicationFactor, followMembers } = context.options<{
    readonly replicationFactor: number | bigint;
    readonly followMembers: boolean;
  }>();
  const factor = Number(replicationFactor);
  if (factor < 0) refuse('--replication-factor must be at least 1');
  const request = { replicationFactor: factor, followMembers };
  const response = await context.ask(PartitionsService.balance, request, 'write');
  const records = [
    [
      ['replication_factor', response.replicationFactor],
      ['replicas_to_move', response.replicasToMove],
    ] as const,
  ];
  const picture = `Replication factor ${response.replicationFactor}; replicas to move: ${response.replicasToMove}\n`;
  (await context.printer()).report({ header: response.header, title: 'balance', records, picture });
};
