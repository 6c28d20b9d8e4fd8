import {
  PartitionsService,
  type RoutingAddResponse,
  type RoutingListResponse,
  type RoutingRemoveResponse,
  type RoutingRule,
  RoutingService,
} from '../../../proto/gen/hexkeep.js';
import { isRule, parseRule } from '../../../src/placement/routing/routing-rules.js';
import type { Run } from '../command-spec.js';
import type { Context } from '../context.js';
import { Exit, refuse, SilentExit } from '../exit.js';
import { KeyText, type ReportRecord } from '../printers/report.js';
import { toBytes, writeError } from '../text.js';
import { tellMoving, untilMoved } from './moving-keys.js';

/** Written with or without quotes: `'cells/ +1'` or `cells/ +1`. */
function ruleOf(command: string, args: readonly string[]): RoutingRule {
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

export const list: Run = async (context, args) => {
  if (args.length > 0) refuse('routing list command accepts no arguments');
  const response = await context.ask(RoutingService.list, {}, 'read');
  await printRules(context, response);
  if (response.pending) tellMoving(response.keysMoved);
};

/** Not several with commas, as `--routing-rules` takes them: they would pass for one with a long prefix. */
function oneRuleOf(command: string, args: readonly string[]): RoutingRule {
  if (/\/ \+\d+\s*,/.test(args.join(' '))) refuse(`${command} command takes one rule at a time, and these are several`);
  return ruleOf(command, args);
}

export const add: Run = async (context, args) => {
  const rule = oneRuleOf('routing add', args);
  await changed(context, await context.ask(RoutingService.add, { rule, noWait: true }, 'write'));
};

/** Prints the rules that there are when the keys have moved. */
async function changed(context: Context, response: RoutingAddResponse | RoutingRemoveResponse): Promise<void> {
  if (!response.pending) return printRules(context, response);
  const hasWaited = await untilMoved(context);
  const now = await context.ask(RoutingService.list, {}, 'read');
  await printRules(context, now);
  if (now.pending && !hasWaited)
    writeError('The change has begun, and counts once its keys have moved: "routing list" tells when\n');
}

export const remove: Run = async (context, args) => {
  const written = args.join(' ');
  if (written === '') refuse('routing remove command needs one argument: the prefix of the rule');
  const prefix = isRule(written) ? ruleOf('routing remove', args).prefix : toBytes(written);
  await changed(context, await context.ask(RoutingService.remove, { prefix, noWait: true }, 'write'));
};

export const check: Run = async (context, args) => {
  const written = args.join(' ');
  if (written === '') refuse('routing check command needs one argument: a key, or a rule as in "cells/ +1"');
  if (isRule(written)) await checkRule(context, oneRuleOf('routing check', args));
  else if (args.length > 1) refuse('routing check command needs one argument: put quotes around a key with blanks');
  else {
    if (/\+\d+$/.test(written)) writeError('This is taken for a key: a rule is written as in "cells/ +1"\n');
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

/** Ends with 1 when the rule could not be added. */
async function checkRule(context: Context, rule: RoutingRule): Promise<void> {
  const { header, refused, keys, example, more } = await context.ask(RoutingService.check, { rule }, 'read');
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
  if (more) writeError('There was no time to look at all keys: --command-timeout gives it longer\n');
  if (refused !== '') throw new SilentExit(Exit.error);
}
