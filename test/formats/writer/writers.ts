// The fixtures in test/formats/releases, and what writes each.

import {
  RELEASE_0_1,
  RELEASE_0_2,
  RELEASE_0_3,
  RELEASE_0_4,
  RELEASE_0_5,
  RELEASE_0_6,
} from '../../support/harness/release.js';
import { writeCluster, writeDowngraded } from './clusters.js';
import { writeRecipes } from './recipes.js';
import { writeSegmentPages } from './segment-pages.js';
import { writeServices } from './services.js';

export const WRITERS = new Map<string, (name: string) => Promise<void>>([
  ['cluster-0.1.0', (name) => writeCluster(name, RELEASE_0_1)],
  ['cluster-0.2.0', (name) => writeCluster(name, RELEASE_0_2)],
  ['cluster-0.3.0', (name) => writeCluster(name, RELEASE_0_3)],
  ['cluster-0.4.0', (name) => writeCluster(name, RELEASE_0_4)],
  ['cluster-0.5.0', (name) => writeCluster(name, RELEASE_0_5)],
  ['cluster-0.6.0', (name) => writeCluster(name, RELEASE_0_6)],
  ['unfinished-0.6.0', (name) => writeCluster(name, RELEASE_0_5, RELEASE_0_6)],
  ['downgraded-to-2', (name) => writeDowngraded(name, RELEASE_0_6, 2)],
  ['downgraded-to-4', (name) => writeDowngraded(name, RELEASE_0_6, 4)],
  ['recipes-0.5.0', (name) => writeRecipes(name, RELEASE_0_5)],
  ['services-0.6.0', (name) => writeServices(name, RELEASE_0_6)],
  ['segment-pages-0.6.0', (name) => writeSegmentPages(name, RELEASE_0_6)],
]);
