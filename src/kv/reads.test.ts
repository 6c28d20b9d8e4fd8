import { expect, it } from 'vitest';
import { RoutingTable } from '../../proto/gen/routing.js';
import { RangeRequest, RangeResponse } from '../../proto/gen/rpc.js';
import { fakeRouter } from '../../test/fakes/router.js';
import type { GroupHandle } from '../multiraft/types.js';
import { RoutingView } from '../placement/routing-view.js';
import type { CallContext } from '../runtime/rpc.js';
import type { Answers } from './answers.js';
import { Reads } from './reads.js';
import type { NodeServices } from './services.js';

/** What leaders tell. */
const NEWEST = 300;

/** Partitions that are closed so far on this node. The key lies in the first one. */
function setup(...revisions: readonly number[]) {
  const groups = revisions.map((revision, i) => {
    const store = { revision, compactRevision: 0, routing: { ownsKeys: true }, rangeFast: RangeResponse.empty };
    const reader = { closedRevision: async () => NEWEST, rangeAt: async () => RangeResponse.empty() };
    return { id: i + 1, isHere: true, closed: { revision }, store, reader } as unknown as GroupHandle;
  });
  const first = groups[0] as GroupHandle;
  let asked = [first];
  const router = fakeRouter(groups, { forKey: () => first, forLease: () => first, forRange: () => asked });
  const services = {
    router,
    runtime: { clock: { monotonicMs: () => 0 } },
    revisions: { hasSequencer: true, known: NEWEST, current: async () => NEWEST },
  };
  const answers = { range: (_: unknown, __: unknown, revision: number) => revision };
  const reads = new Reads(services as unknown as NodeServices, answers as unknown as Answers);
  const request = { ...RangeRequest.empty(), key: Buffer.from('k'), serializable: true };
  /** Resolves to the revision of a serializable read of these partitions. */
  const read = async (...partitions: readonly number[]): Promise<unknown> => {
    asked = groups.filter(({ id }) => partitions.includes(id));
    return reads.range(request, { metadata: new Map() } as unknown as CallContext);
  };
  const reroute = (): void => {
    Object.assign(router, { routes: { ...router.routes, view: new RoutingView(groups.length, RoutingTable.empty()) } });
  };
  const close = (partition: number, revision: number): void => {
    Object.assign(groups[partition - 1]?.closed ?? {}, { revision });
  };
  return { read, reroute, close };
}

it.each([
  ['one partition', [1], 200],
  ['several', [1, 3], 195],
])('H8: a serializable read of %s asks the leaders where a change would take it back', async (_, before, shown) => {
  const { read, reroute, close } = setup(200, 190, 195);
  expect(await read(...before)).toBe(shown);
  reroute();
  expect(await read(...before, 2)).toBe(NEWEST);
  close(2, shown);
  expect(await read(...before, 2)).toBe(shown);
});

it('H8: what leaders have told such a read counts at the next change', async () => {
  const { read, reroute } = setup(200, 190, 250);
  await read(1);
  reroute();
  await read(1, 2);
  reroute();
  expect(await read(1, 3)).toBe(NEWEST);
});

it('a serializable read asks nobody because of what others were shown since the last change, or of other partitions', async () => {
  const { read, reroute } = setup(200, 190, 250);
  await read(3);
  reroute();
  await read(1);
  expect(await read(1, 2)).toBe(190);
});
