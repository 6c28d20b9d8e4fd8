// The options of a client of several regional clusters. Without functions and bytes, they can be stored as JSON.

import {
  callback,
  check,
  checkOptions,
  type Fields,
  keySegment,
  prefixName,
  record,
  texts,
} from '../base/arguments.js';
import { type ConnectionOptions, connectionOptions } from '../connection/options.js';

export interface RegionOptions extends ConnectionOptions {
  /** The prefixes of the keys that only this region's cluster stores. */
  readonly prefixes: readonly string[];
  /** The endpoints of the region's standby cluster. The client follows promotions and switchovers between the two. */
  readonly standby?: readonly string[];
}

export interface RegionalOptions {
  /** The region in which this process runs. */
  readonly local: string;
  /** The cluster of each region, by the region's name. */
  readonly regions: Readonly<Record<string, RegionOptions>>;
  /** Maps prefixes to the region that may write them. Every other region has a read-only copy. */
  readonly mirrored?: Readonly<Record<string, string>>;
  /** The names of the mergeable counters that count across all regions. */
  readonly counters?: readonly string[];
  /** Called when a region gets a `standbyProblem`. Default: a process warning. */
  readonly onStandbyProblem?: (problem: Error, region: string) => void;
}

const regionalOptions: Fields<RegionalOptions> = {
  local: keySegment,
  regions: record,
  mirrored: record,
  counters: texts,
  onStandbyProblem: callback,
};
const regionOptions: Fields<RegionOptions> = { ...connectionOptions, prefixes: texts, standby: texts };

/** Throws TypeError. The connections check their own options. */
export function checkRegionalOptions(options: RegionalOptions): void {
  checkOptions(options, regionalOptions);
  check('options.regions', options.regions, record);
  const names = Object.keys(options.regions);
  for (const [name, region] of Object.entries(options.regions)) {
    check('the name of a region', name, keySegment);
    checkOptions(region, regionOptions, `options.regions.${name}`);
    check(`options.regions.${name}.prefixes`, region.prefixes, texts);
  }
  const known = {
    takes: `one of the regions (${names.join(', ')})`,
    accepts: (name: unknown) => names.includes(name as string),
  };
  check('options.local', options.local, known);
  for (const [prefix, home] of Object.entries(options.mirrored ?? {}))
    check(`options.mirrored[${JSON.stringify(prefix)}]`, home, known);
  for (const [i, name] of (options.counters ?? []).entries()) check(`options.counters[${i}]`, name, prefixName);
}
