import { expect, it } from 'vitest';
import { DescribeResponse } from '../../../proto/gen/hexkeep.js';
import { ClusterRole, Counterpart, FailoverState } from '../../../proto/gen/standby.js';
import { areRivals, describedRole, hasHandedOver, newsOf, type Role, supersedes } from './epochs.js';

const clusterOf = (clusterId: bigint): Counterpart => ({ ...Counterpart.empty(), clusterId, incarnationId: 7n });
const [A, B, C] = [clusterOf(1n), clusterOf(2n), clusterOf(3n)];

const primary = (cluster: Counterpart, state: Partial<FailoverState> = {}): Role => ({
  ...ClusterRole.empty(),
  cluster,
  state: { ...FailoverState.empty(), ...state },
});
const standby = (cluster: Counterpart, state: Partial<FailoverState>): Role => ({
  ...primary(cluster, state),
  isReadOnly: true,
});

it.each<[string, boolean, Role]>([
  ['its former source', true, primary(A, { epoch: 1 })],
  ['a source that has been recovered in its place', true, primary({ ...A, incarnationId: 8n }, { standbys: [B] })],
  ['a source with a higher epoch', false, primary(A, { epoch: 3, counterpart: B })],
  ['a source that has been emptied', false, primary({ ...A, incarnationId: 8n })],
  ['a source that has been detached', false, primary(A, { detached: true })],
  ['its standby', false, standby(A, { epoch: 1, counterpart: B })],
  ['an unrelated cluster', false, primary(C)],
])('whether a promoted cluster supersedes %s: %s', (_, expected, other) => {
  expect(supersedes(primary(B, { epoch: 2, counterpart: A }), other)).toBe(expected);
});

it('hands over only to the chosen one of two standbys, and only once', () => {
  const source = standby(A, { epoch: 1, counterpart: B, handedOver: true });
  expect(hasHandedOver(source, standby(B, { counterpart: A }))).toBe(true);
  expect(hasHandedOver(source, standby(C, { counterpart: A }))).toBe(false);
  expect(hasHandedOver(source, standby(B, { counterpart: A, epoch: 1 }))).toBe(false);
});

it('lets a source remember each of its own standbys once', () => {
  const source = primary(A, { standbys: [B] });
  expect(newsOf(source, standby(C, { counterpart: A }))).toEqual({ epoch: 0, standbys: [C, B] });
  expect(newsOf(source, standby(B, { counterpart: A }))).toBeUndefined();
  expect(newsOf(source, standby(C, { counterpart: B }))).toBeUndefined();
});

it('yields to the description of a cluster without a standing only if that is the stored standby', () => {
  const known = { ...B, urls: ['http://b'] };
  const source = primary(A, { standbys: [known] });
  const [own, stranger] = [B, C].map((one) =>
    describedRole({ ...DescribeResponse.empty(), ...one, epoch: 1 }, known, A),
  );
  expect(supersedes(own as Role, source)).toBe(true);
  expect([supersedes(stranger as Role, source), areRivals(stranger as Role, source)]).toEqual([false, false]);
});

it("keeps the source's URLs that the operator has given beside the advertised ones", () => {
  const rejoined = standby(B, { counterpart: { ...A, urls: ['http://balancer', 'http://a'] } });
  expect(newsOf(rejoined, primary({ ...A, urls: ['http://a'] }))).toBeUndefined();
  expect(newsOf(rejoined, primary({ ...A, urls: ['http://moved'] }))?.counterpart?.urls).toEqual(['http://moved']);
});

it.each([A, C])('lets no restored cluster supersede a primary of its own epoch (ID $clusterId)', (cluster) => {
  const restored = (epoch: number): Role => primary(cluster, { epoch, standbys: [B] });
  const serving = primary(B, { epoch: 1, standbys: [cluster] });
  expect([1, 2].map((epoch) => supersedes(restored(epoch), serving))).toEqual([false, true]);
});
