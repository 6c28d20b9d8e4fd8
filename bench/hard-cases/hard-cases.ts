// The workloads at which Hexkeep is weakest beside etcd. Each is a fixed amount of work, so that the faster product does
// not get more of it.

import { ALLOCATOR_ENVIRONMENT } from '../../cli/kvd/allocator.js';
import { TestAuthority } from '../../test/support/fakes/certificates.js';
import { tlsFlags } from '../clusters/access-control.js';
import { separateHttpPort } from '../clusters/production.js';
import type { Server } from '../clusters/servers.js';
import { measureOperations, type OperationResult, type Setup } from '../operations/measure-operations.js';
import type { Scenario } from '../operations/operation.js';
import { LARGE_VALUE_BYTES } from '../rows/put-and-get.js';
import { largeStore } from './large-store.js';
import { bulk, plaintext, withTls } from './new-cluster.js';

export const HARD_CASES: readonly string[] = [...withTls, ...plaintext, ...bulk, ...largeStore].map(({ name }) => name);

interface Options extends Pick<Setup, 'keys' | 'timeout'> {
  readonly runs: number;
  readonly cases?: readonly string[];
}

export async function measureHardCases(
  servers: readonly Server[],
  { keys, timeout, runs, cases = HARD_CASES }: Options,
): Promise<OperationResult[]> {
  const measure = (
    scenario: Scenario,
    on: readonly Server[],
    shape: Pick<Setup, 'members' | 'ca'>,
  ): Promise<OperationResult[]> => {
    const setup = {
      keys,
      timeout,
      valueBytes: LARGE_VALUE_BYTES,
      environment: ALLOCATOR_ENVIRONMENT,
      ...shape,
    };
    return measureOperations(scenario, cases, on, setup, runs);
  };
  const authority = new TestAuthority();
  try {
    const flags = tlsFlags(authority);
    const secured = servers.map((server) => ({
      ...server,
      flags: [...server.flags, ...flags, ...(server.kind === 'etcd' ? separateHttpPort() : [])],
    }));
    return [
      ...(await measure(withTls, secured, { members: 3, ca: authority.ca.cert })),
      ...(await measure(plaintext, servers, { members: 3 })),
      ...(await measure(bulk, servers, { members: 3 })),
      ...(await measure(largeStore, servers, { members: 1 })),
    ];
  } finally {
    authority.remove();
  }
}
