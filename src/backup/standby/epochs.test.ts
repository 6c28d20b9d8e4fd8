import { expect, it } from 'vitest';
import { ClusterRole, Counterpart, FailoverState } from '../../../proto/gen/standby.js';
import { hasHandedOver, newsOf, type Role, supersedes } from './epochs.js';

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
