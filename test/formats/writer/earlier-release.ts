// Builds and loads an earlier release.

import { join } from 'node:path';
import { cachedBuild } from '../../support/harness/release.js';
import type { Release } from '../release.js';

export async function releaseOf(commit: string): Promise<Release> {
  const dist = join(await cachedBuild(commit), 'dist');
  return {
    kvd: join(dist, 'cli', 'kvd.js'),
    kvctl: join(dist, 'cli', 'kvctl.js'),
    library: await import(join(dist, 'src', 'client', 'index.js')),
    protocol: await import(join(dist, 'proto', 'gen', 'hexkeep.js')),
  };
}
