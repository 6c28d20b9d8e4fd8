// The keys of the two-region demo.
//   REGION/cells/...             the service of the region's dispatchers
//   REGION/assigned/RIDE         the assignment of a ride, written by the owner of its cell
//   config/fare                  written in the first region, and mirrored to the other
//   drivers/available/...        a mergeable counter of both regions

export const FARE = 'config/fare';

export const groupOf = (region: string): string => `${region}/cells`;
export const assignedOf = (region: string): string => `${region}/assigned/`;

export interface Assignment {
  readonly ride: string;
  readonly fare: number;
}
