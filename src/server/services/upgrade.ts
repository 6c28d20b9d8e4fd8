// hexkeep.upgrade.v1.Upgrade. Every member is connected to all others, so any member can serve it.

import { UpgradeService, type UpgradeStatus } from '../../../proto/gen/upgrade.js';
import { features, isEnabled } from '../../features.js';
import type { RpcMethod } from '../../rpc/handlers.js';
import type { Api } from '../api.js';

export function createUpgradeMethods({ interceptor, services: { upgrade, conversion, auth } }: Api): RpcMethod[] {
  const status = async (): Promise<UpgradeStatus> => {
    const own = upgrade.status();
    const conversions = isEnabled(own, features.segments) ? await conversion?.statuses() : undefined;
    return { ...own, members: own.members.map((one) => ({ ...one, conversion: conversions?.get(one.memberId) })) };
  };
  return [
    interceptor.unary(UpgradeService.status, status),
    interceptor.unary(UpgradeService.finish, async (_request, context) => {
      await upgrade.finish('request', auth.callerOf(context));
      return status();
    }),
  ];
}
