// Release 0.5.0 freed a job's ID 24 hours after the job was added. The handler of an older job could therefore add its successor
// under the same ID, as a weekly job does. Such a handler still can, although its job now keeps the ID for everybody else.

import { CallScope } from '../../connection/call-scope.js';
import type { Claim } from './claim.js';
import { KEEP_MS_DEFAULT } from './ids.js';
import { wallMs } from './layout.js';

const handled = new CallScope<string>();

/** The job whose handler is making this call, if it may pass on its ID. */
export const passingJob = (): string | undefined => handled.value;

export function allowingSuccessor<T>({ job, space }: Claim, handler: () => T | Promise<T>): T | Promise<T> {
  const isOld = job.naming !== undefined && wallMs(space.environment) - job.naming.addedMs >= KEEP_MS_DEFAULT;
  return isOld ? handled.run(job.id, handler) : handler();
}
