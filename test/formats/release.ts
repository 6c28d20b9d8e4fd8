// The parts of a release that write or open a fixture.

import { join } from 'node:path';
import * as protocol from '../../proto/gen/hexkeep.js';
import * as library from '../../src/client/index.js';
import { KVD, ROOT } from '../support/harness/paths.js';

/** An earlier release has the types of this one, so code that runs with both may use only what they share. */
export interface Release {
  /** The path of the program. */
  readonly kvd: string;
  /** The path of the program. */
  readonly kvctl: string;
  readonly library: typeof library;
  readonly protocol: typeof protocol;
}

export const THIS_RELEASE: Release = { kvd: KVD, kvctl: join(ROOT, 'dist', 'cli', 'kvctl.js'), library, protocol };
