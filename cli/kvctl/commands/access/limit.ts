import { AuthService } from '../../../../proto/gen/auth.js';
import { Limit, LimitEach, LimitsService, type LimitUsage } from '../../../../proto/gen/hexkeep.js';
import { KVService } from '../../../../proto/gen/rpc.js';
import { prefixEnd } from '../../../../src/client/base/bytes.js';
import type { Context } from '../../context.js';
import { refuse } from '../../exit.js';
import { KeyText, type ReportRecord } from '../../output/report.js';
import type { Run } from '../../syntax/command-spec.js';
import { fromUtf8, inline, toBytes, toUtf8, writeError } from '../../text.js';

const EACH: Readonly<Record<string, LimitEach>> = { user: LimitEach.USER, address: LimitEach.ADDRESS };
const EXAMPLE = "as in 'limit set crawler user=crawler verb=read rate=100'";

/** Maps the numeric terms of `limit set` to the fields of a Limit. */
const NUMBERS = {
  rate: 'rate',
  burst: 'burst',
  keys: 'keys',
  bytes: 'bytes',
  history: 'historyBytes',
  leases: 'leasesMax',
  watches: 'watches',
} as const;
const isNumber = (term: string): term is keyof typeof NUMBERS => Object.hasOwn(NUMBERS, term);
const UNITS: Readonly<Record<string, number>> = { KiB: 2 ** 10, MiB: 2 ** 20, GiB: 2 ** 30 };

/** Parses one `term=value` argument, which is a byte string. */
function termOf(written: string): Partial<Limit> {
  const at = written.indexOf('=');
  const [term, value] = [written.slice(0, at), written.slice(at + 1)];
  if (at <= 0 || value === '')
    return refuse(`limit set: '${written}' is not a valid term: write NAME=VALUE, ${EXAMPLE}`);
  if (term === 'prefix') return { prefix: toBytes(value) };
  if (term === 'user' || term === 'address' || term === 'verb') return { [term]: toUtf8(value) };
  if (term === 'each')
    return { each: EACH[value] ?? refuse(`limit set: each=${value}: write each=user or each=address`) };
  if (!isNumber(term))
    return refuse(
      `limit set: unknown term '${term}'; the terms are user, address, verb, prefix, each, ${Object.keys(NUMBERS).join(', ')}`,
    );
  const [, digits, unit = ''] = /^(\d{1,12})([KMG]iB)?$/.exec(value) ?? [];
  const isSize = term === 'bytes' || term === 'history';
  if (digits === undefined || (unit !== '' && !isSize))
    return refuse(`limit set: ${term}=${value}: write a whole number${isSize ? ', such as 64MiB' : ''}`);
  return { [NUMBERS[term]]: Number(digits) * (UNITS[unit] ?? 1) };
}

/** Returns a limit's terms under the names that `limit set` accepts. */
function termsOf(limit: Limit): ReportRecord {
  const { name, user, address, verb, prefix, each } = limit;
  const eachName = Object.keys(EACH).find((known) => EACH[known] === each) ?? '';
  return [
    ['name', name],
    ['user', user],
    ['address', address],
    ['verb', verb],
    ['prefix', prefix.length === 0 ? '' : new KeyText(prefix)],
    ['each', eachName],
    ...Object.entries(NUMBERS).map(([term, field]) => [term, limit[field]] as const),
  ];
}

/** Formats the usage as a shell comment, so that the line can still be pasted after `limit set`. */
function usageComment(limit: Limit, usage: LimitUsage | undefined): string {
  if (usage === undefined) return '';
  const figures = [
    ['keys', usage.keys, limit.keys],
    ['bytes', usage.bytes, limit.bytes],
    ['history', usage.historyBytes, limit.historyBytes + limit.bytes],
    ['leases', usage.leaseCount, limit.leasesMax],
    ['watches', usage.watches, limit.watches],
  ] as const;
  const used = figures.filter(([, , allowed]) => allowed > 0).map(([term, value]) => `${term}=${value}`);
  const parts = [
    ...(used.length > 0 ? [`used${usage.incomplete ? ' at least' : ''}: ${used.join(' ')}`] : []),
    ...(usage.refused > 0 ? [`refused by this member: ${usage.refused}`] : []),
  ];
  return parts.length === 0 ? '' : `  # ${parts.join('; ')}`;
}

const usageFields = (usage: LimitUsage | undefined): ReportRecord =>
  usage === undefined
    ? []
    : [
        ['usedKeys', usage.keys],
        ['usedBytes', usage.bytes],
        ['usedHistory', usage.historyBytes],
        ['usedLeases', usage.leaseCount],
        ['usedWatches', usage.watches],
        ['refused', usage.refused],
        ['incomplete', usage.incomplete],
      ];

/** Escapes a name so that it stays on one line of a terminal. */
const line = (text: string): string => toUtf8(inline(fromUtf8(text)));

/** Prints limits. `usage` has the same order as `limits`, or is empty. */
async function print(context: Context, limits: readonly Limit[], usage: readonly LimitUsage[] = []): Promise<void> {
  const records = limits.map((limit, i) => [...termsOf(limit), ...usageFields(usage[i])]);
  const parts = limits.flatMap((limit, i) => {
    const given = termsOf(limit)
      .slice(1)
      .filter(([, value]) => value !== '' && value !== 0);
    const terms = given.flatMap(([term, value]) => [
      ` ${term}=`,
      term === 'prefix' ? limit.prefix : line(String(value)),
    ]);
    return [line(limit.name), ...terms, `${usageComment(limit, usage[i])}\n`];
  });
  (await context.printer()).report({ header: undefined, title: 'limits', records, picture: new KeyText(...parts) });
}

export const set: Run = async (context, [name = '', ...terms]) => {
  const names = [...new Set(terms)].map((term) => term.split('=', 1)[0]);
  const repeated = names.find((one, i) => names.indexOf(one) !== i);
  if (repeated !== undefined)
    refuse(`limit set: ${repeated}= is repeated, and all values but the last would be ignored: set one limit for each`);
  const limit: Limit = Object.assign(Limit.empty(), { name: toUtf8(name) }, ...terms.map(termOf));
  await context.ask(LimitsService.set, { limit }, 'write');
  await print(context, [limit]);
  if (limit.user !== '') await warnIfUnknownUser(context, limit.user);
  if (limit.keys > 0) await warnIfQuotaReached(context, limit);
};

/** Warns if the prefix is already at its key quota. Otherwise nobody would notice until a write fails. */
async function warnIfQuotaReached(context: Context, { prefix, keys }: Limit): Promise<void> {
  const below = { key: prefix, rangeEnd: prefixEnd(prefix) ?? Buffer.of(0), countOnly: true };
  const { count } = await context.ask(KVService.range, below, 'read');
  if (count >= keys) writeError(`The quota allows no more keys: the prefix already has ${count}\n`);
}

/** Warns if the user does not exist. A limit with a misspelt user name would silently have no effect. */
async function warnIfUnknownUser(context: Context, user: string): Promise<void> {
  if (!(await context.ask(AuthService.authStatus, {}, 'read')).enabled) return;
  const { users } = await context.ask(AuthService.userList, {}, 'read');
  if (!users.includes(user))
    writeError(`There is no user ${fromUtf8(user)} yet; the limit applies once that user is created\n`);
}

export const get: Run = async (context, [given = '']) => {
  const name = toUtf8(given);
  const { limit, usage } = await context.ask(LimitsService.get, { name }, 'read');
  await print(context, limit === undefined ? [] : [limit], usage === undefined ? [] : [usage]);
};

export const list: Run = async (context) => {
  const { limits, usage } = await context.ask(LimitsService.list, {}, 'read');
  await print(context, limits, usage);
};

export const remove: Run = async (context, [given = '']) => {
  const name = toUtf8(given);
  await context.ask(LimitsService.delete, { name }, 'write');
  const record = [['deleted', name]] as const;
  const picture = `Limit ${name} deleted\n`;
  (await context.printer()).report({ header: undefined, title: 'limits', records: [record], picture });
};
