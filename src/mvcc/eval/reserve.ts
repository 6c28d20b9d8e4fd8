// The reserve beyond the space quota and the quotas of prefixes. It lets work that frees space go on when a quota is
// full (docs/design/limits.md).

import { SpaceReserve, type TxnRequest } from '../../../proto/gen/rpc.js';
import { limits } from '../../limits.js';

/** The highest reserve that the transaction, or one nested in it, asks for. */
export function reserveOf({ reserve, success, failure }: TxnRequest): SpaceReserve {
  let highest = reserve;
  for (const ops of [success, failure])
    for (const { requestTxn } of ops) {
      const nested = requestTxn === undefined ? SpaceReserve.NO_RESERVE : reserveOf(requestTxn);
      if (shareOf(nested) > shareOf(highest)) highest = nested;
    }
  return highest;
}

/** A client can send any number. One that this release does not know gets no share. */
function shareOf(reserve: SpaceReserve): number {
  if (reserve === SpaceReserve.FULL_RESERVE) return 1;
  return reserve === SpaceReserve.HALF_RESERVE ? 0.5 : 0;
}

export const usesReserve = (reserve: SpaceReserve): boolean => shareOf(reserve) > 0;

/** By how much a request may exceed `quota`. `minimum` is the whole reserve of a small quota, in the same unit. */
export const allowedExcess = (reserve: SpaceReserve, quota: number, minimum = limits.quotaReserveBytesMin): number =>
  Math.floor(shareOf(reserve) * Math.max(minimum, quota * limits.quotaReserveFraction));
