// hexkeep.v1.Limits: manages rate limits and quotas.

import { Limit, LimitEach, LimitsService } from '../../../proto/gen/hexkeep.js';
import { LimitChange, type LimitChangeInit } from '../../../proto/gen/limits.js';
import { plainAddress } from '../../config.js';
import { errors } from '../../errors.js';
import { withCaller } from '../../mvcc/apply/authorization.js';
import { CommandKind } from '../../mvcc/state-machine-types.js';
import type { CallContext, RpcMethod } from '../../rpc/handlers.js';
import type { Api } from '../api.js';
import { encodeLimit, hasQuota, LIMITED_VERBS } from '../quotas/call-limits.js';
import { limitsWrites } from '../quotas/quotas.js';

const NAME = /^[\w./-]{1,64}$/;
const ADDRESS = /^(?:\d{1,3}(?:\.\d{1,3}){3}|[\da-f]*:[\da-f]*:[\da-f:.]*)$/i;
const UNSPECIFIED_ADDRESSES: readonly string[] = ['0.0.0.0', '::'];
const RATE_MAX = 1_000_000;

/** Normalizes an IP address to the form that connections report. Returns undefined if `text` is not a valid address. */
function addressOf(text: string): string | undefined {
  if (!ADDRESS.test(text)) return undefined;
  const plain = plainAddress(text);
  const isIpv6 = plain.includes(':');
  const url = isIpv6 ? `http://[${plain}]` : `http://${plain}`;
  if (!URL.canParse(url)) return undefined;
  const found = new URL(url).hostname.replace(/^\[|\]$/g, '');
  // Reject IPv4 addresses with leading zeros, which some parsers read as octal.
  return isIpv6 || found === plain ? found : undefined;
}

/** Returns the reason why the limit is invalid, or undefined if it is valid. */
function problemOf(limit: Limit): string | undefined {
  const { name, address, verb, prefix, each, rate, burst } = limit;
  if (!NAME.test(name)) return 'the name of a limit must be 1 to 64 letters, digits or -_./';
  if (address !== '' && addressOf(address) === undefined)
    return 'the address of a limit must be an IP address without a port';
  if (verb !== '' && !LIMITED_VERBS.some((known) => known === verb))
    return `the verb of a limit must be empty or one of ${LIMITED_VERBS.join(', ')}`;
  if (!Object.values(LimitEach).some((known) => known === each)) return '"each" must be user or address';
  if (rate > RATE_MAX || burst > RATE_MAX) return `the rate and burst of a limit must not exceed ${RATE_MAX}`;
  if (rate === 0 && !hasQuota(limit))
    return 'a limit needs at least one of rate, keys, bytes, history, leases or watches';
  if (rate === 0 && (burst > 0 || each !== LimitEach.TOGETHER))
    return 'burst and each require a rate; quotas apply to all callers together';
  if (hasQuota(limit) && prefix.length === 0)
    return 'a quota for keys, bytes, history, leases or watches needs a prefix';
  const reason = whyIneffective(limit);
  return reason && `this limit would have no effect: ${reason}`;
}

/** Returns the reason why part of the limit could never reject a request, or undefined if every part can. */
function whyIneffective(limit: Limit): string | undefined {
  const { verb, prefix, address, watches } = limit;
  if ((verb === 'auth' || verb === 'renew') && prefix.length > 0)
    return `requests with verb=${verb} name no keys, so none matches the prefix`;
  if (verb === 'read' && limitsWrites(limit))
    return 'keys, bytes, history and leases limit writes, but it has verb=read';
  if (verb === 'write' && watches > 0) return 'a watch is a read, but it has verb=write';
  if (UNSPECIFIED_ADDRESSES.includes(addressOf(address) ?? ''))
    return `no caller has the address ${address}; leave the address out to match all callers`;
  return undefined;
}

export function createLimitMethods({ interceptor, answers, services }: Api): RpcMethod[] {
  const { system } = services.router;
  const change = async (init: LimitChangeInit, context: CallContext) => {
    const payload = withCaller(LimitChange.encode(init), services.auth.callerOf(context));
    const { error } = await system.propose(CommandKind.changeLimits, payload);
    if (error !== undefined) throw error;
    return { header: answers.headerNow() };
  };
  const read = async (name?: string) => {
    await system.readIndex();
    return interceptor.limits.usage(name);
  };
  return [
    interceptor.unary(LimitsService.set, async ({ limit = Limit.empty() }, context) => {
      const problem = problemOf(limit);
      if (problem !== undefined) throw errors.invalidLimit(problem);
      const address = addressOf(limit.address) ?? '';
      return change({ name: limit.name, limit: encodeLimit({ ...limit, address }) }, context);
    }),
    interceptor.unary(LimitsService.get, async ({ name }) => {
      const [found] = await read(name);
      if (found === undefined) throw errors.limitNotFound();
      return { header: answers.headerNow(), ...found };
    }),
    interceptor.unary(LimitsService.list, async () => {
      const all = await read();
      return {
        header: answers.headerNow(),
        limits: all.map(({ limit }) => limit),
        usage: all.map(({ usage }) => usage),
      };
    }),
    interceptor.unary(LimitsService.delete, ({ name }, context) => change({ name }, context)),
  ];
}
