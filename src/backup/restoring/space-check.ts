// Refuses a restore that cannot fit, and warns of one that may not (docs/design/protections.md).

import { bytesText } from '../../bytes.js';
import { ConfigError } from '../../errors.js';

export interface SpaceCheckOptions {
  /** Resolves to the free space for the member's state, once its data directory exists. Undefined: it is unknown. */
  readonly freeBytes?: (() => Promise<number | undefined>) | undefined;
  /** Turns a refusal for lack of space into a warning. */
  readonly skipsSpaceCheck?: boolean | undefined;
  readonly warn?: ((message: string) => void) | undefined;
}

const REMEDIES =
  'restore onto more members or with a lower --replication-factor, or drop the history with --bump-revision and --mark-compacted';

function report(problem: string, isCertain: boolean, { skipsSpaceCheck, warn }: SpaceCheckOptions): void {
  if (isCertain && skipsSpaceCheck !== true)
    throw new ConfigError(`${problem}. Nothing was restored; --skip-space-check restores anyway`);
  warn?.(problem);
}

/** `quotaBytes` is 0 for none. A quota that was not given is a guess, and only causes a warning. */
export function checkQuota(bytes: number, quotaBytes: number, isGiven: boolean, options: SpaceCheckOptions): void {
  if (quotaBytes === 0 || bytes <= quotaBytes) return;
  const problem = `a member needs ${bytesText(bytes)}, so a space quota of ${bytesText(quotaBytes)} would stop all writes`;
  report(`${problem}: give the members a larger --quota-backend-bytes, ${REMEDIES}`, isGiven, options);
}

/** Without `diskShare`, the data may take much less than `bytes` on disk, so this only warns. */
export async function checkDisk(
  bytes: number,
  diskShare: number | undefined,
  options: SpaceCheckOptions,
): Promise<void> {
  const freeBytes = await options.freeBytes?.();
  const neededBytes = Math.floor(bytes * (diskShare ?? 1));
  if (freeBytes === undefined || neededBytes <= freeBytes) return;
  const isMeasured = diskShare !== undefined;
  const problem = `this member ${isMeasured ? 'needs at least' : 'may need'} ${bytesText(neededBytes)}, but --data-dir has ${bytesText(freeBytes)} free`;
  report(
    `${problem}: use a larger volume, give a --quota-backend-bytes that fits the volumes, ${REMEDIES}`,
    isMeasured,
    options,
  );
}
