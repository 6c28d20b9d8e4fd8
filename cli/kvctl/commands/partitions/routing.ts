import {
  PartitionsService,
  type RoutingAddResponse,
  type RoutingListResponse,
  type RoutingRemoveResponse,
  type RoutingRule,
  RoutingService,
} from '../../../../proto/gen/hexkeep.js';
import { isRule, parseRule } from '../../../../src/placement/routing/routing-rules.js';
import type { Context } from '../../context.js';
import { Exit, refuse, SilentExit } from '../../exit.js';
import { KeyText, type ReportRecord } from '../../output/report.js';
import type { Run } from '../../syntax/command-spec.js';
import { toBytes, writeError } from '../../text.js';
import { reportKeysMoving, untilMoved } from './moving-keys.js';

/** Parses a rule given as one argument or two: `'cells/ +1'` or `cells/ +1`. */
function ruleOf(command: string, args: readonly string[]): RoutingRule {
  if (args.length > 2 || args[1]?.includes('/'))
    refuse(`${command} command takes one rule at a time: put quotes around a prefix that contains spaces`);
  const written = args.join(' ');
  if (args.length > 0) {
    try {
      return parseRule(written, 'latin1');
    } catch (error) {
      return refuse((error as Error).message);
    }
  }
  return refuse(`${command} command needs one argument: the rule, as in "cells/ +1"`);
}

const partsOf = ({ prefix, segments }: RoutingRule) => [prefix, ` +${segments}`] as const;

const recordOf = (rule: RoutingRule): ReportRecord => [
  ['rule', new KeyText(...partsOf(rule))],
  ['prefix', new KeyText(rule.prefix)],
  ['segments', rule.segments],
];

async function printRules(context: Context, response: Pick<RoutingListResponse, 'header' | 'rules'>): Promise<void> {
  const { header, rules } = response;
  const picture = new KeyText(...rules.flatMap((rule) => [...partsOf(rule), '\n']));
  (await context.printer()).report({ header, title: 'rules', records: rules.map(recordOf), picture });
}

export const list: Run = async (context) => {
  const response = await context.ask(RoutingService.list, {}, 'read');
  await printRules(context, response);
  if (response.pending) reportKeysMoving(response.keysMoved);
};

/**
 * Like `ruleOf`, but rejects a comma-separated list in the style of `--routing-rules`, which would be misread as one
 * rule with a long prefix.
 */
function oneRuleOf(command: string, args: readonly string[]): RoutingRule {
  if (/\/ \+\d+\s*,/.test(args.join(' '))) refuse(`${command} command takes one rule at a time, not a list`);
  return ruleOf(command, args);
}

export const add: Run = async (context, args) => {
  const rule = oneRuleOf('routing add', args);
  await finishChange(context, await context.ask(RoutingService.add, { rule, noWait: true }, 'write'));
};

/** Waits for the key move, unless --wait=false is given, and prints the resulting rules. */
async function finishChange(context: Context, response: RoutingAddResponse | RoutingRemoveResponse): Promise<void> {
  if (!response.pending) return printRules(context, response);
  const hasWaited = await untilMoved(context);
  const now = await context.ask(RoutingService.list, {}, 'read');
  await printRules(context, now);
  if (now.pending && !hasWaited)
    writeError('The change has begun and takes effect once its keys have moved; "routing list" shows the progress\n');
}

export const remove: Run = async (context, args) => {
  const written = args.join(' ');
  if (written === '') refuse('routing remove command needs one argument: the prefix of the rule');
  const prefix = isRule(written) || args.length > 1 ? ruleOf('routing remove', args).prefix : toBytes(written);
  await finishChange(context, await context.ask(RoutingService.remove, { prefix, noWait: true }, 'write'));
};

export const check: Run = async (context, args) => {
  const written = args.join(' ');
  if (written === '') refuse('routing check command needs one argument: a key, or a rule as in "cells/ +1"');
  if (isRule(written)) await checkRule(context, oneRuleOf('routing check', args));
  else if (args.length > 1) refuse('routing check command needs one argument: put quotes around a key with spaces');
  else {
    if (/\+\d+$/.test(written)) writeError('The argument is treated as a key; a rule looks like "cells/ +1"\n');
    await checkKey(context, toBytes(written));
  }
};

async function checkKey(context: Context, key: Buffer): Promise<void> {
  const response = await context.ask(PartitionsService.locate, { key }, 'read');
  const { header, extent, rule, routingPart, slot, partition } = response;
  const record: ReportRecord = [
    ['key', new KeyText(key)],
    ['extent', new KeyText(extent)],
    ['rule', rule === undefined ? '' : new KeyText(...partsOf(rule))],
    ['routing_part', new KeyText(routingPart)],
    ['slot', slot],
    ['partition', partition],
  ];
  (await context.printer()).report({ header, title: 'keys', records: [record] });
}

/** Reports what adding the rule would move. Exits with 1 if the rule cannot be added, or if the count is incomplete. */
async function checkRule(context: Context, rule: RoutingRule): Promise<void> {
  const { header, refused, keys, example, more } = await context.ask(RoutingService.check, { rule }, 'read', {
    runsLong: true,
  });
  const record: ReportRecord = [
    ['rule', new KeyText(...partsOf(rule))],
    ['possible', refused === ''],
    ['keys_in_the_way', keys],
    ['example', new KeyText(example)],
    ['refused', refused],
  ];
  const count = `${more ? 'at least ' : ''}${keys} ${keys === 1 ? 'key' : 'keys'}`;
  const moves = keys === 0 ? [] : [`, and moves ${count}, such as "`, example, '"'];
  const possible = ['the rule "', ...partsOf(rule), '" can be added', ...moves];
  const picture = new KeyText(...(refused === '' ? possible : [refused]));
  (await context.printer()).report({ header, title: 'rules', records: [record], picture, isMessage: true });
  if (more) writeError('The check timed out before it saw all keys; raise --command-timeout for a full count\n');
  if (more || refused !== '') throw new SilentExit(Exit.error);
}
