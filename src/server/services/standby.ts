// hexkeep.standby.v1.Standby. The leader of the first partition copies the source, so it handles these requests.

import {
  ExchangeResponse,
  RejoinResponse,
  StandbyCall,
  StandbyPromoteResponse,
  StandbyService,
  StandbyStatus,
} from '../../../proto/gen/standby.js';
import { NOT_A_STANDBY, promotionTimeoutMs } from '../../backup/standby/promotion.js';
import { errors } from '../../errors.js';
import { features, isEnabled, requireFeature } from '../../features.js';
import { limits } from '../../limits.js';
import { type GroupHandle, PeerMethod } from '../../multiraft/group-handle.js';
import { StandbyPhase } from '../../mvcc/tables/standby-table.js';
import type { RpcMethod } from '../../rpc/handlers.js';
import type { Api } from '../api.js';

export function createStandbyMethods({ interceptor, services }: Api): RpcMethod[] {
  const { system, groups } = services.router;
  const first = groups[0] as GroupHandle;
  /** Checked first, because in any other cluster the leader may run a release without this peer method. */
  const mayHaveRole = async (): Promise<boolean> => {
    await system.readIndex();
    return system.store.standby.phase !== StandbyPhase.none || isEnabled(system.store, features.failoverEpochs);
  };
  return [
    interceptor.unary(StandbyService.status, async () => {
      if (!(await mayHaveRole())) return { state: 'none' };
      const status = StandbyStatus.decode(await first.callLeader(PeerMethod.standby, StandbyCall.encode({})));
      return {
        ...status,
        canFenceSource: true,
        canSwitchOver: isEnabled(system.store, features.switchover),
      };
    }),
    interceptor.unary(StandbyService.promote, async (promote) => {
      if (!(await mayHaveRole())) throw errors.standbyRejected(NOT_A_STANDBY);
      if (promote.switchover) requireFeature(system.store, features.switchover);
      if (promote.detach) requireFeature(system.store, features.failoverEpochs);
      const timeoutMs = promotionTimeoutMs(promote) + limits.requestTimeoutMs;
      const response = await first.callLeader(PeerMethod.standby, StandbyCall.encode({ promote }), timeoutMs);
      return StandbyPromoteResponse.decode(response);
    }),
    interceptor.unary(StandbyService.rejoin, async (rejoin) => {
      await system.readIndex();
      requireFeature(system.store, features.failoverEpochs);
      const timeoutMs = limits.rejoinStepTimeoutMs + limits.requestTimeoutMs;
      return RejoinResponse.decode(
        await first.callLeader(PeerMethod.standby, StandbyCall.encode({ rejoin }), timeoutMs),
      );
    }),
    interceptor.unary(StandbyService.exchange, async (exchange) => {
      if (!isEnabled(system.store, features.failoverEpochs)) await system.readIndex();
      if (!isEnabled(system.store, features.failoverEpochs)) return {};
      const timeoutMs = limits.exchangeTimeoutMs + limits.requestTimeoutMs;
      return ExchangeResponse.decode(
        await first.callLeader(PeerMethod.standby, StandbyCall.encode({ exchange }), timeoutMs),
      );
    }),
  ];
}
