// What a promotion needs of the source besides its changes (docs/design/recovery.md).

export interface LeaseTimes {
  /** In whole seconds, rounded towards zero. */
  readonly leftSeconds: number;
  readonly ttlSeconds: number;
}

export interface SourceControl {
  /** The times of those of the leases that exist. */
  leaseTimes(ids: readonly bigint[], signal: AbortSignal): Promise<ReadonlyMap<bigint, LeaseTimes>>;
  /**
   * Makes the source refuse writes until an operator disarms its alarm. Resolves to false if it still accepts
   * deletions, as Hexkeep does below cluster version 6.
   */
  fence(signal: AbortSignal): Promise<boolean>;
  close(): void;
}
