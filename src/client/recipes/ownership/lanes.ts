// The resources of a group that has a service. Each cell hashes to one of these lanes, and the lane's owner runs its methods.
// The dashboard bundles this file.

/** The number of lanes and the hash decide where a cell's keys are stored, so neither can change without a migration. */
export const LANE_COUNT = 64;

/** The resource IDs `.lane-00` to `.lane-63`. */
export const LANES: readonly string[] = Array.from(
  { length: LANE_COUNT },
  (_, index) => `.lane-${String(index).padStart(2, '0')}`,
);

const LANE_IDS: ReadonlySet<string> = new Set(LANES);

export const isLane = (resource: string): boolean => resource.startsWith('.') && LANE_IDS.has(resource);

/** The resource whose owner serves `id` in a group that has a service. `id` is a cell, or already a lane. */
export const laneFor = (id: string): string => (isLane(id) ? id : laneOf(id));

/** The hash is FNV-1a over the name's UTF-16 code units, and a last mix that spreads names which differ in one character. */
export function laneOf(cell: string): string {
  let hash = 0x811c9dc5;
  for (let i = 0; i < cell.length; i++) hash = Math.imul(hash ^ cell.charCodeAt(i), 0x01000193);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  return LANES[(hash ^ (hash >>> 13)) & (LANES.length - 1)] as string;
}
