// hexkeep.upgrade.v1.Upgrade. Every member is connected to all others, so any member can serve it.

import { UpgradeService } from '../../../proto/gen/upgrade.js';
import type { RpcMethod } from '../../rpc/handlers.js';
import type { Api } from '../api.js';

export function createUpgradeMethods({ interceptor, services: { upgrade, auth } }: Api): RpcMethod[] {
  return [
    interceptor.unary(UpgradeService.status, async () => upgrade.status()),
    interceptor.unary(UpgradeService.finish, async (_request, context) => {
      await upgrade.finish('request', auth.callerOf(context));
      return upgrade.status();
    }),
  ];
}
