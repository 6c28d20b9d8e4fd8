import { expect, it } from 'vitest';
import { formatIdentity } from '../../proto/identity.js';
import { INCARNATION } from '../../proto/metadata.js';
import { errors } from '../errors.js';
import type { NodeServices } from '../kv/node-services.js';
import { describeHistory, IncarnationCheck } from './incarnation-check.js';

const SOURCE = { clusterId: 1n, incarnationId: 2n };
const PROMOTED_INCARNATION = 4n;
const clientOfSource = { metadata: new Map([[INCARNATION, formatIdentity(SOURCE)]]) };

/** A former standby whose promotion lost nothing, and which now has the given incarnation. */
function promoted(incarnation: bigint, count = 0): NodeServices {
  const standby = {
    isReadOnly: false,
    failover: { lostHistories: 0, standbys: [] },
    succession: { ...SOURCE, promotedIncarnationId: PROMOTED_INCARNATION },
  };
  const store = { standby, memberTable: { incarnation }, placement: { recovery: { count } } };
  return { clusterId: 3n, router: { system: { store } } } as unknown as NodeServices;
}

it("accepts the source's clients at a promoted standby", () => {
  const services = promoted(PROMOTED_INCARNATION);
  expect(describeHistory(services)).toMatchObject({ sourceClusterId: 1n, sourceIncarnationId: 2n });
  expect(new IncarnationCheck(services).refusalOf(clientOfSource)).toBeUndefined();
});

it.each([
  ['become a forced new cluster', promoted(PROMOTED_INCARNATION + 1n)],
  ['recovered a partition', promoted(PROMOTED_INCARNATION, 1)],
])("refuses the source's clients once the promoted standby has %s", (_, services) => {
  expect(new IncarnationCheck(services).refusalOf(clientOfSource)).toSatisfy(errors.otherIncarnation.is);
  expect(describeHistory(services)).toMatchObject({ sourceClusterId: 0n, sourceIncarnationId: 0n });
});
