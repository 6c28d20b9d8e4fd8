// Cell services against real servers.

import { afterAll, beforeAll, describe, it } from 'vitest';
import { Client } from '../../src/client/index.js';
import { Cluster } from '../support/harness/cluster.js';
import { SERVICE_CASES } from '../support/service-cases.js';

describe.each(['etcd', 'hexkeep'] as const)('%s', (kind) => {
  let cluster: Cluster;

  beforeAll(async () => {
    cluster = await Cluster.start({ kind, size: 1 });
  });

  afterAll(() => cluster.close());

  it.each(Object.entries(SERVICE_CASES))('%s', async (name, test) => {
    using owner = new Client({ endpoints: cluster.endpoints });
    using caller = new Client({ endpoints: cluster.endpoints });
    const prefix = `${Object.keys(SERVICE_CASES).indexOf(name)}/`;
    await test(owner.namespace(prefix), caller.namespace(prefix));
  });
});
