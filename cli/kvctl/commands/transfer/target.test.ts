import { expect, test } from 'vitest';
import { LeaseService } from '../../../../proto/gen/rpc.js';
import { errors } from '../../../../src/errors.js';
import type { Context } from '../../context.js';
import { Exit, ExitError } from '../../exit.js';
import type { Entry } from './entry.js';
import { Target } from './target.js';

interface Request {
  readonly ID: bigint;
  readonly success: readonly { readonly requestPut: { readonly key: Uint8Array; readonly lease: bigint } }[];
}

/** The first letter of the key is the ID of its lease. */
function entry(key: string): Entry {
  const lease = { id: key.charAt(0), ttl: 60 };
  return { line: 1, key, value: Buffer.of(), createRevision: 0, modRevision: 0, version: 0, lease };
}

test('the end of one lease does not split the keys of another', async () => {
  const [alive, leases] = [new Set<bigint>(), new Map<string, bigint>()];
  let granted = 0n;
  async function ask(method: unknown, { ID, success }: Request): Promise<object> {
    if (method === LeaseService.leaseTimeToLive) return { TTL: alive.has(ID) ? 60 : -1, grantedTTL: 60 };
    if (method === LeaseService.leaseGrant) {
      alive.add(++granted);
      return { ID: granted };
    }
    if (success.some(({ requestPut }) => !alive.has(requestPut.lease)))
      throw new ExitError(Exit.error, 'refused', { cause: errors.leaseNotFound() });
    for (const { requestPut } of success) leases.set(Buffer.from(requestPut.key).toString(), requestPut.lease);
    return { succeeded: true };
  }
  const target = new Target({ ask } as unknown as Pick<Context, 'ask'>, 'refuse');
  await target.write([entry('a1'), entry('b1')], () => {});
  alive.delete(1n);
  await target.write([entry('a2'), entry('b2')], () => {});
  expect(Object.fromEntries(leases)).toEqual({ a1: 1n, b1: 2n, a2: 3n, b2: 2n });
});
