// hexkeep.standby.v1.Standby. The leader of the first partition copies the source, so it handles these requests.

import {
  ExchangeResponse,
  RejoinResponse,
  StandbyCall,
  StandbyPromoteResponse,
  StandbyService,
  StandbyStatus,
} from '../../../proto/gen/standby.js';
import { promotionTimeoutMs } from '../../backup/standby/promotion.js';
import { limits } from '../../limits.js';
import { type GroupHandle, PeerMethod } from '../../multiraft/group-handle.js';
import type { RpcMethod } from '../../rpc/handlers.js';
import type { Api } from '../api.js';

export function createStandbyMethods({ interceptor, services }: Api): RpcMethod[] {
  const { groups } = services.router;
  const first = groups[0] as GroupHandle;
  return [
    interceptor.unary(StandbyService.status, async () => {
      const status = StandbyStatus.decode(await first.callLeader(PeerMethod.standby, StandbyCall.encode({})));
      // kvctl asks for these before a promotion, because a cluster that does not know an option would ignore it.
      return { ...status, canFenceSource: true, canSwitchOver: true };
    }),
    interceptor.unary(StandbyService.promote, async (promote) => {
      const timeoutMs = promotionTimeoutMs(promote) + limits.requestTimeoutMs;
      const response = await first.callLeader(PeerMethod.standby, StandbyCall.encode({ promote }), timeoutMs);
      return StandbyPromoteResponse.decode(response);
    }),
    interceptor.unary(StandbyService.rejoin, async (rejoin) => {
      const timeoutMs = limits.rejoinStepTimeoutMs + limits.requestTimeoutMs;
      return RejoinResponse.decode(
        await first.callLeader(PeerMethod.standby, StandbyCall.encode({ rejoin }), timeoutMs),
      );
    }),
    interceptor.unary(StandbyService.exchange, async (exchange) => {
      const timeoutMs = limits.exchangeTimeoutMs + limits.requestTimeoutMs;
      return ExchangeResponse.decode(
        await first.callLeader(PeerMethod.standby, StandbyCall.encode({ exchange }), timeoutMs),
      );
    }),
  ];
}
