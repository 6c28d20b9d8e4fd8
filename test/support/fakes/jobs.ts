import { Jobs } from '../../../src/multiraft/jobs.js';

type Parts = ConstructorParameters<typeof Jobs>;

/** A job runner outside a node. A violated invariant becomes an unhandled rejection, which fails the test. */
export const testJobs = (system: Parts[0], runtime: Parts[1]): Jobs =>
  new Jobs(system, runtime, (error) => {
    throw error;
  });
