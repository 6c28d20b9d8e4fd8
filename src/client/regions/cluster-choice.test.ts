import { expect, it } from 'vitest';
import { DescribeResponse, Standing } from '../../../proto/gen/hexkeep.js';
import { ClusterChoice } from './cluster-choice.js';

type Fields = Partial<DescribeResponse>;
/** What the cluster at `endpoints` and the one at `standby` say in one poll. */
type Poll = readonly [a: Fields | undefined, b: Fields | undefined];

const A = { ...DescribeResponse.empty(), clusterId: 1n, incarnationId: 1n << 40n };
const B = { ...DescribeResponse.empty(), clusterId: 2n, incarnationId: 2n << 40n };
const NEW = { incarnationId: 3n << 40n };
const serving = (epoch: number): Fields => ({ promoted: true, epoch });
const following = ({ clusterId }: DescribeResponse, epoch: number): Fields => ({
  isStandby: true,
  followedClusterId: clusterId,
  epoch,
});
const successorOf = ({ clusterId, incarnationId }: DescribeResponse): Fields => ({
  promoted: true,
  sourceClusterId: clusterId,
  sourceIncarnationId: incarnationId,
});
const pairedWith = ({ clusterId }: DescribeResponse, epoch: number): Fields => ({
  standing: Standing.PAIRED,
  pairClusterIds: [clusterId],
  promoted: epoch > 0,
  epoch,
});
const standbyOf = (source: DescribeResponse, epoch: number): Fields => ({
  ...pairedWith(source, epoch),
  ...following(source, epoch),
});
const restored = (epoch: number): Fields => ({ standing: Standing.RESTORED, pairClusterIds: [1n, 2n], epoch, ...NEW });
const EMPTIED = { standing: Standing.UNPAIRED, ...NEW };
const copy = (epoch: number): Fields => ({ ...restored(epoch), restoredElsewhere: true });
const restoredStandby = (epoch: number): Fields => ({
  ...restored(epoch),
  standing: Standing.PAIRED,
  isStandby: true,
  superseded: true,
});
const OTHER = { ...A, clusterId: 9n };

// biome-ignore format: one case for each line
it.each<[string, string, ...Poll[]]>([
  ['the highest epoch', 'aab', [serving(2), serving(1)], [undefined, serving(1)], [undefined, serving(3)]],
  ['the newer cluster once it is reachable', 'ba', [undefined, serving(1)], [serving(2), serving(1)]],
  ['the higher cluster ID in a tie', 'bb', [serving(2), serving(2)], [serving(2), serving(2)]],
  ['no member that lags', 'bb', [{}, serving(1)], [{}, following(A, 0)]],
  ['no lost cluster after a restore', 'aa', [serving(2), undefined], [NEW, serving(1)]],
  ["a restored cluster's standby", 'aab', [serving(2), undefined], [NEW, following(A, 0)], [undefined, serving(1)]],
  ['the source of an emptied cluster', 'ba', [{}, serving(1)], [{}, { ...following(A, 0), ...NEW }]],
  ['a failback without epochs', 'baa', [{}, serving(0)], [{ ...successorOf(B), ...NEW }, {}], [undefined, serving(0)]],
  ['a forced failback without epochs', 'bba', [{}, serving(1)], [{ isStandby: true }, undefined], [serving(0), undefined]],
  ['no lost cluster without epochs', 'aa', [{ ...serving(0), ...NEW }, undefined], [undefined, successorOf(A)]],
  ['no promoted cluster of another pair', 'a', [pairedWith(B, 0), pairedWith(OTHER, 3)]],
  ['neither an unpaired cluster nor one of another pair', '?', [EMPTIED, pairedWith(OTHER, 3)]],
  ['a primary that was never promoted, at either endpoints', 'b', [undefined, pairedWith(A, 0)]],
  ['a restored cluster beside an emptied one', 'b', [EMPTIED, restored(0)]],
  ['a restore of a later epoch', 'b', [pairedWith(B, 0), restored(1)]],
  ['neither a primary nor a restore of its epoch, until one stops', '?b', [pairedWith(B, 1), restored(1)], [undefined, restored(1)]],
  ['no restored standby while the primary is silent', '???a', [undefined, copy(2)], [pairedWith(B, 2), copy(2)], [undefined, copy(2)], [pairedWith(B, 2), undefined]],
  ['no restored standby at the first endpoints', '??b', [copy(1), undefined], [copy(1), pairedWith(A, 1)], [undefined, pairedWith(A, 1)]],
  ['no restored standby whose snapshot has no URLs', '?', [undefined, restored(0)]],
  ['a restored standby once it is promoted', '?b', [undefined, copy(0)], [undefined, pairedWith(A, 1)]],
  ['a cluster that was restored elsewhere, beside a standby', 'a', [copy(1), following(A, 1)]],
  ['no cluster before one has responded', '??b', [undefined, undefined], [copy(1), undefined], [undefined, pairedWith(A, 1)]],
  ['no lost cluster after an older restore', 'aa', [restored(0), undefined], [restored(0), pairedWith(A, 1)]],
  ['no lost cluster after an older restore as its standby, until the rejoin', 'bba', [undefined, pairedWith(A, 1)], [pairedWith(B, 0), restoredStandby(0)], [pairedWith(B, 1), { ...following(A, 1), ...NEW }]],
  ['the source of a restored standby', 'ab', [restoredStandby(0), undefined], [restoredStandby(0), pairedWith(A, 1)]],
  ['a source that was restored and promoted below the epoch of its standby', 'ab', [standbyOf(B, 2), undefined], [standbyOf(B, 2), { ...pairedWith(A, 1), ...NEW }]],
  ['such a source of a superseded cluster', 'b', [{ ...standbyOf(B, 2), superseded: true }, { ...pairedWith(A, 1), ...NEW }]],
  ['no former cluster of a standby that follows a third one', 'a', [{ ...standbyOf(OTHER, 2), pairClusterIds: [9n, 2n] }, pairedWith(A, 1)]],
  ['no member that lags during a switchover', 'aa', [pairedWith(B, 2), undefined], [standbyOf(B, 2), pairedWith(A, 1)]],
  ['no lost cluster beside a restored standby of a later epoch', 'a', [restoredStandby(2), pairedWith(A, 1)]],
  ['no restore of a cluster that never had a standby', 'aa', [EMPTIED, undefined], [EMPTIED, { ...restored(0), pairClusterIds: [1n] }]],
])('follows %s', (_, expected, ...polls) => {
  const choice = new ClusterChoice();
  const used = polls.map(([a, b]) => {
    const both = [a && { ...A, ...a }, b && { ...B, ...b }];
    const [current, other] = choice.isAtStandby ? both.reverse() : both;
    choice.noteCurrent(current);
    choice.noteOther(other);
    return choice.isUndecided ? '?' : choice.isAtStandby ? 'b' : 'a';
  });
  expect(used.join('')).toBe(expected);
});

it('reports a standby of another cluster', () => {
  const choice = new ClusterChoice();
  choice.noteCurrent(A);
  expect(choice.problemOf({ ...B, ...following(A, 0) })).toBeUndefined();
  expect(choice.problemOf({ ...B, isStandby: true, followedClusterId: 15n })).toBe('it follows cluster f, and not 1');
});
