// `downgrade validate|enable|cancel`: etcd's procedure for returning a cluster to its previous minor version.

import { DowngradeAction, MaintenanceService } from '../../../../proto/gen/rpc.js';
import { refuse } from '../../exit.js';
import type { Run } from '../../syntax/command-spec.js';
import { fromUtf8, toUtf8 } from '../../text.js';
import { requestAndPrint } from '../access/auth-request.js';

const ACTIONS = {
  validate: DowngradeAction.VALIDATE,
  enable: DowngradeAction.ENABLE,
  cancel: DowngradeAction.CANCEL,
} as const;

export const downgrade =
  (step: keyof typeof ACTIONS): Run =>
  async (context, [target = '']) => {
    if (step !== 'cancel' && target === '') refuse(`downgrade ${step} needs the target version, such as 3.5`);
    await requestAndPrint(
      context,
      MaintenanceService.downgrade,
      { action: ACTIONS[step], version: toUtf8(target) },
      'write',
      ({ version }) => `Downgrade ${step} success, cluster version ${fromUtf8(version)}\n`,
    );
  };
