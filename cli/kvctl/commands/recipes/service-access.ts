// What the commands of `kvctl service` need to read the keys of a service.

import type { GroupAccess } from '../../../../src/client/recipes/ownership/context.js';
import { Layout } from '../../../../src/client/recipes/ownership/layout.js';
import { UpgradeGate } from '../../../../src/client/recipes/service/migration/upgrade.js';
import { requireGroup, type Target } from './command.js';

export type ServiceAccess = GroupAccess & { readonly upgrade: UpgradeGate };

/** Fails unless the group exists and has its keys in lanes, so that no command shows another as empty. */
export async function openService(target: Target): Promise<ServiceAccess> {
  const { context, client, name } = target;
  await requireGroup(target);
  const access = {
    connection: await context.connection(),
    kv: client.kv,
    watches: client.watch,
    layout: new Layout(name),
  };
  const upgrade = new UpgradeGate(access);
  await upgrade.pass({ timeoutMs: context.global.commandTimeout });
  return { ...access, upgrade };
}
