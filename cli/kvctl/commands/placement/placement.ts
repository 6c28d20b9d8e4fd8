import { type PlacementListResponse, type PlacementRule, PlacementService } from '../../../../proto/gen/hexkeep.js';
import { areInEffect, isRemoved, STATE_NAMES } from '../../../../src/client/admin/placement.js';
import { pause } from '../../../../src/timer.js';
import type { Context } from '../../context.js';
import { refuse } from '../../exit.js';
import { KeyText, type ReportRecord } from '../../output/report.js';
import type { Run } from '../../syntax/command-spec.js';
import { toBytes, toUtf8, writeError } from '../../text.js';
import { untilMoved } from '../partitions/moving-keys.js';

const POLL_MS = 200;
const POLLS_PER_REPORT = 25;

const recordOf = ({ prefix, regions, leaderRegion, state, partition, replicas }: PlacementRule): ReportRecord => [
  ['prefix', new KeyText(prefix)],
  ['regions', regions.join(' ')],
  ['leader_region', leaderRegion],
  ['state', STATE_NAMES[state]],
  ['partition', partition],
  ['leader', replicas.find(({ leads }) => leads)?.name ?? ''],
  ['replicas', replicas.map(({ name, region }) => `${name}@${region}`).join(' ')],
];

async function print(context: Context, { header, rules }: PlacementListResponse): Promise<void> {
  (await context.printer()).report({ header, title: 'rules', records: rules.map(recordOf) });
}

/** Waits until `isDone`, unless --wait=false is given, and prints the rules. */
async function finish(context: Context, isDone: (rules: readonly PlacementRule[]) => boolean): Promise<void> {
  const waits = await untilMoved(context);
  for (let polls = 1; ; polls++) {
    const response = await context.ask(PlacementService.list, {}, 'read');
    if (!waits || isDone(response.rules)) return print(context, response);
    if (polls % POLLS_PER_REPORT === 0) writeError('Waiting for the replicas; "placement list" shows where they are\n');
    await pause(POLL_MS);
  }
}

export const list: Run = async (context) => {
  await print(context, await context.ask(PlacementService.list, {}, 'read'));
};

export const set: Run = async (context, args) => {
  const { regions, leaderRegion } = context.options<{ readonly regions: string[]; readonly leaderRegion: string }>();
  if (regions.length === 0) refuse('--regions is missing: name the regions that may store the keys');
  const prefixes = args.map((arg) => toBytes(arg));
  await context.ask(PlacementService.set, { prefixes, regions, leaderRegion }, 'write');
  await finish(context, (rules) => areInEffect(rules, prefixes));
};

export const remove: Run = async (context, [given = '']) => {
  const prefix = toBytes(given);
  await context.ask(PlacementService.remove, { prefix }, 'write');
  await finish(context, (rules) => isRemoved(rules, prefix));
};

export const sequencer: Run = async (context, args) => {
  const { unpin } = context.options<{ readonly unpin: boolean }>();
  if (args.length > (unpin ? 0 : 1) || args[0] === '')
    refuse('placement sequencer command takes either one region or --unpin');
  if (unpin || args.length > 0)
    await context.ask(PlacementService.pinSequencer, { region: toUtf8(args[0] ?? '') }, 'write');
  const { header, sequencerRegion, sequencer: member } = await context.ask(PlacementService.list, {}, 'read');
  const record: ReportRecord = [
    ['pinned_region', sequencerRegion],
    ['member', member?.name ?? ''],
    ['region', member?.region ?? ''],
  ];
  (await context.printer()).report({ header, title: 'sequencer', records: [record] });
};
