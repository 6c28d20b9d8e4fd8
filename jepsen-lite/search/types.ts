/** What one seed of a search world checked and found. */
export interface SeedResult {
  /** The number of requests whose response was checked. */
  readonly operations: number;
  readonly anomalies: string[];
}
