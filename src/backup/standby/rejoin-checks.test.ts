import { expect, it } from 'vitest';
import { ClusterRole, Counterpart } from '../../../proto/gen/standby.js';
import { type Role, roleOf } from './epochs.js';
import { checkSource } from './rejoin-checks.js';

const at = (clusterId: bigint, revision: number): Role => ({
  ...roleOf(ClusterRole.empty()),
  cluster: { ...Counterpart.empty(), clusterId },
  revision,
});

it('discards no keys for etcd at a lower revision, which the rejoin would have to wait for', () => {
  const check = (revision: number, force: boolean) => () =>
    checkSource(
      { own: { ...at(1n, 50), isReadOnly: true }, hasKeys: true, source: at(2n, revision), hasEpochs: false },
      force,
    );
  expect(check(49, false)).toThrow('is at revision 49 and cannot skip any');
  expect(check(49, true)).not.toThrow();
  expect(check(50, false)).not.toThrow();
});
