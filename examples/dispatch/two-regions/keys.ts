// The keys of the two-region demo.
//   REGION/cells/...             the ownership group of the region's dispatchers
//   REGION/rides/CELL/RIDE       a ride that waits for its assignment
//   REGION/assigned/RIDE         its assignment, written by the owner of the cell
//   config/fare                  written in the first region, and mirrored to the other
//   drivers/available/...        a mergeable counter of both regions

export const FARE = 'config/fare';

export const groupOf = (region: string): string => `${region}/cells`;
export const ridesOf = (region: string, cell: string): string => `${region}/rides/${cell}/`;
export const assignedOf = (region: string): string => `${region}/assigned/`;

export interface Assignment {
  readonly ride: string;
  readonly fare: number;
}
