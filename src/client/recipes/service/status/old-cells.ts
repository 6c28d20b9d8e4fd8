// Recognizes a service of 0.6.0 that has no workers. Its keys are outside the lanes, where the probe does not look. The
// dashboard bundles this file. [compat:data]

import { LANES } from '../../ownership/lanes.js';
import type { Layout } from '../../ownership/layout.js';
import { folder, type Reader, textAfter } from '../../shared/reader.js';

const SAMPLE_KEYS = 100;
/** After GROUP/, only the cells of a service of 0.6.0 have such keys. */
const OLD_KEY = /^[^/]+\/owner\/(?:calls|sends|state|timers)\//;

/** It reads only the first keys that follow the lanes. */
export async function hasOldCell(reader: Reader, layout: Layout): Promise<boolean> {
  const group = `${layout.name}/`;
  const key = folder(layout.prefix(LANES.at(-1) as string), {}).rangeEnd as Uint8Array;
  const [page] = await reader.read([{ ...folder(group, { keysOnly: true, limit: SAMPLE_KEYS }), key }]);
  return page?.kvs.some((one) => OLD_KEY.test(textAfter(group, one.key))) ?? false;
}
