// Parses, edits and checks routing rules. `cells/ +1` means that keys under `cells/` are hashed up to and including the
// next `/`-separated segment.

import type { RoutingRule } from '../../../proto/gen/hexkeep.js';
import { RoutingEdit, RoutingEdited, type RoutingTable } from '../../../proto/gen/routing.js';
import { Code, ConfigError, errors, messageOf } from '../../errors.js';
import { limits } from '../../limits.js';
import { type GroupHandle, PeerMethod } from '../../multiraft/group-handle.js';
import type { Runtime } from '../../runtime/ports.js';
import { isRequestFailure, retry } from '../../runtime/retry.js';

const RULE = /^(.*\/) \+(\d+)$/s;

/** Whether the text has the syntax of a rule rather than of a key. */
export const isRule = (text: string): boolean => RULE.test(text.trim());

/** `encoding` maps the prefix's characters to bytes. Throws ConfigError if the rule is invalid. */
export function parseRule(text: string, encoding: 'utf8' | 'latin1' = 'utf8'): RoutingRule {
  const match = RULE.exec(text.trim());
  if (match === null) throw new ConfigError(`"${text}" is not a routing rule: write PREFIX/ +N, as in "cells/ +1"`);
  const rule = { prefix: Buffer.from(match[1] as string, encoding), segments: Number(match[2]) };
  const wrong = ruleProblem(rule);
  if (wrong !== undefined) throw new ConfigError(`routing rule "${text}": ${wrong}`);
  return rule;
}

/** Parses a comma-separated list. Throws ConfigError for an invalid rule or a duplicate prefix. */
export function parseRules(text: string): RoutingRule[] {
  // A prefix may contain a comma, so split only after `+N`.
  const rules = text
    .split(/(?<= \+\d+\s*),/)
    .filter((part) => part.trim() !== '')
    .map((part) => parseRule(part));
  const twice = sorted(rules).find((rule, i, all) => i > 0 && samePrefix(rule, all[i - 1] as RoutingRule));
  if (twice !== undefined)
    throw new ConfigError(`routing rules: duplicate prefix ${nameOf(twice.prefix)}: keep one rule`);
  if (rules.length > limits.routingRulesMax) {
    throw new ConfigError(`routing rules: ${rules.length} rules exceed the maximum of ${limits.routingRulesMax}`);
  }
  return sorted(rules);
}

/** Why the rule is invalid, or undefined if it is valid. */
export function ruleProblem({ prefix, segments }: RoutingRule): string | undefined {
  if (prefix.at(-1) !== 0x2f) return 'its prefix must end with a "/", as in "cells/ +1"';
  if (prefix.length > limits.routingPrefixBytesMax) {
    return `its prefix has ${prefix.length} bytes: the maximum is ${limits.routingPrefixBytesMax}`;
  }
  if (segments < 1) return '+0 has no effect: the minimum is +1';
  return segments > 9 ? `+${segments} is too large: the maximum is +9` : undefined;
}

const nameOf = (prefix: Uint8Array): string => Buffer.from(prefix).toString('utf8');
export const formatRule = ({ prefix, segments }: RoutingRule): string => `${nameOf(prefix)} +${segments}`;

export const formatRules = (rules: readonly RoutingRule[]): string =>
  rules.length === 0 ? 'none' : rules.map((rule) => `"${formatRule(rule)}"`).join(', ');

type WithPrefix = Pick<RoutingRule, 'prefix'>;
export const samePrefix = (a: WithPrefix, b: WithPrefix): boolean => Buffer.compare(a.prefix, b.prefix) === 0;

/** Sorts by prefix, so that equal sets of rules give equal lists. */
export const sorted = (rules: readonly RoutingRule[]): RoutingRule[] =>
  [...rules].sort((a, b) => Buffer.compare(a.prefix, b.prefix));

export const sameRules = (a: readonly RoutingRule[], b: readonly RoutingRule[]): boolean =>
  a.length === b.length &&
  a.every((rule, i) => samePrefix(rule, b[i] as RoutingRule) && rule.segments === b[i]?.segments);

/** The rules that are in only one of the two lists. */
export const differing = (a: readonly RoutingRule[], b: readonly RoutingRule[]): RoutingRule[] => {
  const without = (list: readonly RoutingRule[], others: readonly RoutingRule[]): RoutingRule[] =>
    list.filter((rule) => !others.some((other) => sameRules([rule], [other])));
  return [...without(a, b), ...without(b, a)];
};

/** Drops every prefix that extends another one in the list. */
export function outermost(prefixes: readonly Uint8Array[]): Uint8Array[] {
  const isBelow = (a: Uint8Array, b: Uint8Array): boolean =>
    a.length > b.length && Buffer.compare(a.subarray(0, b.length), b) === 0;
  return prefixes.filter((prefix) => !prefixes.some((other) => isBelow(prefix, other)));
}

const refuse = (code: Code, why: string): never => {
  throw errors.routingChangeRejected(code, why);
};

/**
 * The rules after the edit, or undefined if it changes nothing. Throws RpcError if the edit is invalid regardless of
 * the stored keys.
 */
export function editedRules(table: RoutingTable, edit: RoutingEdit): RoutingRule[] | undefined {
  const { rules } = table;
  if (edit.first) return isUndecided(table) && edit.rules.length > 0 ? sorted(edit.rules) : undefined;
  return edit.add === undefined ? removed(rules, edit) : added(rules, edit.add);
}

/** Whether the cluster has never had rules. If so, the first founder that starts with rules sets them. */
export const isUndecided = ({ rules, past, first }: RoutingTable): boolean =>
  rules.length + past.length + first.length === 0;

function added(rules: readonly RoutingRule[], rule: RoutingRule): RoutingRule[] | undefined {
  const flaw = ruleProblem(rule);
  if (flaw !== undefined) refuse(Code.invalidArgument, `routing rule "${formatRule(rule)}": ${flaw}`);
  const known = rules.find((other) => samePrefix(other, rule));
  if (known?.segments === rule.segments) return undefined;
  if (known !== undefined) {
    refuse(
      Code.failedPrecondition,
      `the rule "${formatRule(known)}" already exists: remove it first, or choose another prefix`,
    );
  }
  if (rules.length >= limits.routingRulesMax) {
    refuse(Code.resourceExhausted, `there are ${rules.length} routing rules, which is the maximum: remove one`);
  }
  return sorted([...rules, rule]);
}

function removed(rules: readonly RoutingRule[], { remove }: RoutingEdit): RoutingRule[] {
  const rule = { prefix: remove, segments: 0 };
  const left = rules.filter((other) => !samePrefix(other, rule));
  if (left.length === rules.length) {
    const name = Buffer.from(remove).toString();
    refuse(Code.notFound, `there is no routing rule for "${name}": the rules are ${formatRules(rules)}`);
  }
  return left;
}

const RETRY_MS = 50;

/** Why the `given` startup rules (in formatRule's format) conflict with the cluster's, or undefined if they match. */
export function mismatch({ rules, first, leaseHomes }: RoutingTable, given: readonly string[]): string | undefined {
  const isGiven = (those: readonly RoutingRule[]): boolean =>
    those.length === given.length && those.every((rule) => given.includes(formatRule(rule)));
  // Also accept the cluster's initial rules: operators need not update the flag when the rules change later.
  if (isGiven(rules) || isGiven(first)) return undefined;
  // A cluster with `--partitions auto` adds `+1` rules by itself, which must not keep a member from restarting.
  const withoutDerived = rules.filter((rule) => rule.segments > 1 || given.includes(formatRule(rule)));
  if (leaseHomes > 0 && isGiven(withoutDerived)) return undefined;
  const texts = given.length === 0 ? 'none' : given.map((text) => `"${text}"`).join(', ');
  return `the routing rules of the cluster are ${formatRules(rules)}, not ${texts}: start this node without --routing-rules, and change them with "kvctl routing add" and "kvctl routing remove"`;
}

export interface StartRulesOptions {
  readonly system: GroupHandle;
  readonly given: readonly RoutingRule[];
  /** The node is a founding member and was bootstrapped with rules. */
  readonly founds: boolean;
  readonly runtime: Pick<Runtime, 'clock' | 'timers' | 'logger'>;
}

/**
 * Resolves when the cluster has the node's startup rules. A founder installs them unless another founder has already
 * set rules. Rejects with ConfigError if the rules differ, and with the group's error if the node stops.
 */
export async function agreeOnRules({ system, given, founds, runtime }: StartRulesOptions): Promise<void> {
  const { routing } = system.store;
  // Startup cannot continue until the groups have leaders.
  const onRetry = (error: unknown): void =>
    runtime.logger.warn({ error: messageOf(error) }, 'checking the routing rules with the cluster failed; retrying');
  const policy = { pauseMs: RETRY_MS, retries: isRequestFailure, onRetry };
  await retry(runtime, policy, () => system.readIndex());
  if (founds && isUndecided(routing.table)) {
    const edit = RoutingEdit.encode({ first: true, rules: given });
    const call = (): Promise<Uint8Array> => system.callLeader(PeerMethod.routingChange, edit);
    const { keys, example } = RoutingEdited.decode(await retry(runtime, policy, call));
    if (keys > 0) {
      throw new ConfigError(
        `--routing-rules: other members were started without these rules, which would move ${keys} existing keys, such as "${Buffer.from(example)}": start this node without --routing-rules, or recreate the cluster with the same rules on all members`,
      );
    }
    await retry(runtime, policy, () => system.readIndex());
  }
  const why = mismatch(routing.table, given.map(formatRule));
  if (why !== undefined) throw new ConfigError(why);
}
