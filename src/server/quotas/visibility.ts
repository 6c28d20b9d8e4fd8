// Prefixes and limit names reveal who else uses a cluster. When authentication is enabled, a caller sees only those
// that concern it, unless the operator has set --expose-tenant-names.

import type { Permission } from '../../../proto/gen/permission.js';
import { overlaps } from '../../../proto/slots.js';
import { EMPTY } from '../../../proto/wire.js';
import { Principal } from '../../auth/permissions.js';
import type { NodeServices } from '../../kv/node-services.js';
import type { CallContext } from '../../rpc/handlers.js';

type Services = Pick<NodeServices, 'config' | 'router'>;
type Viewer = Pick<CallContext, 'user'>;

/** Replaces the name of a limit in output for anonymous callers. No limit can have this name. */
export const HIDDEN_NAME = '(hidden)';

export const hidesTenantNames = ({ config, router }: Services): boolean =>
  config.exposeTenantNames !== true && router.system.store.users.enabled;

function principalOf({ router }: Services, { user = '' }: Viewer): Principal | undefined {
  const { users, roles } = router.system.store.users;
  const found = users.get(user);
  return found && new Principal(found, roles);
}

/**
 * Returns the routing or placement rules that the caller may see: if tenant names are hidden and it is not root, only those that
 * cover a key for which it has a permission. They suffice to route all of its requests.
 */
export function visibleRules<Rule extends { readonly prefix: Uint8Array }>(
  services: Services,
  viewer: Viewer,
  rules: readonly Rule[],
): readonly Rule[] {
  if (!hidesTenantNames(services)) return rules;
  const who = principalOf(services, viewer);
  if (who?.isRoot === true) return rules;
  const { roles } = services.router.system.store.users;
  const permissions: Permission[] = (who?.user.roles ?? []).flatMap((role) => roles.get(role)?.permissions ?? []);
  return rules.filter(({ prefix }) => permissions.some(({ key, rangeEnd }) => overlaps(prefix, key, rangeEnd)));
}

/**
 * Whether the caller may look up a key's hash slot. The slot reveals which routing rule applies, so without a
 * permission for the key a caller could probe for other teams' rules.
 */
export function mayLocate(services: Services, viewer: Viewer, key: Uint8Array): boolean {
  if (!hidesTenantNames(services)) return true;
  const who = principalOf(services, viewer);
  return who !== undefined && (who.may('read', key, EMPTY) || who.may('write', key, EMPTY));
}
