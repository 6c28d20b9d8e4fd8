// Changes users and roles beside the workload, and checks each response against a model. With authentication, each loss of
// a permission makes the members authorize the workload's writes in flight again.

import type { Client } from '../../../src/client/index.js';
import { errors } from '../../../src/errors.js';
import { isTransient } from './cluster-target.js';
import { type Activity, PREFIXES, type Scene } from './scene.js';

/** In the order of their numbers in the protocol. */
const KINDS = ['read', 'write', 'readwrite'] as const;

/** One user and one role, which both have this name. */
interface Model {
  readonly name: string;
  readonly hasUser?: boolean;
  readonly isGranted?: boolean;
  /** The kind of permission for each prefix. Undefined if the role does not exist. */
  readonly role?: Readonly<Record<string, number | undefined>> | undefined;
}

/** A request, and its error or its change to the model. */
type Step = readonly [send: () => Promise<unknown>, outcome: (() => Error) | Partial<Model>];

function steps(scene: Scene, { users, roles }: Client, { name, hasUser, isGranted, role }: Model): Step[] {
  const { dice, cluster } = scene;
  const [prefix, kind] = [dice.pick(PREFIXES), dice.pick(KINDS)];
  const noUser = hasUser ? undefined : errors.userNotFound;
  const noRole = role ? undefined : errors.roleNotFound;
  const perm = PREFIXES.map((one) => ({ key: Buffer.from(one), permType: role?.[one] })).filter(
    ({ permType }) => permType !== undefined,
  );
  const additions: Step[] = [
    [() => users.add(name, dice.pick(['secret', undefined])), hasUser ? errors.userExists : { hasUser: true }],
    [() => roles.add(name), role ? errors.roleExists : { role: {} }],
    [() => users.grantRole(name, name), noUser ?? noRole ?? { isGranted: true }],
    [() => roles.grant(name, kind, { prefix }), noRole ?? { role: { ...role, [prefix]: KINDS.indexOf(kind) } }],
  ];
  if (dice.chance(0.4)) return additions;
  const isEnabled = cluster.credentials !== undefined;
  return [
    [() => users.delete(name), noUser ?? { hasUser: false, isGranted: false }],
    [() => users.changePassword(name, 'another'), noUser ?? {}],
    [() => users.revokeRole(name, name), noUser ?? (isGranted ? { isGranted: false } : errors.roleNotGranted)],
    [() => roles.delete(name), noRole ?? { role: undefined, isGranted: false }],
    [
      () => roles.revoke(name, { prefix }),
      noRole ??
        (role?.[prefix] === undefined ? errors.permissionNotGranted : { role: { ...role, [prefix]: undefined } }),
    ],
    [async () => scene.expect(`the roles of ${name}`, await users.roles(name), isGranted ? [name] : []), noUser ?? {}],
    [async () => scene.expect(`the permissions of ${name}`, await roles.permissions(name), perm), noRole ?? {}],
    dice.pick<Step>([
      [() => roles.grant(name, kind, { key: 'b', rangeEnd: 'a' }), errors.invalidAuthManagement],
      [() => users.delete('root'), isEnabled ? errors.invalidAuthManagement : errors.userNotFound],
      [() => users.revokeRole('root', 'root'), isEnabled ? errors.invalidAuthManagement : errors.userNotFound],
      [() => roles.delete('root'), isEnabled ? errors.invalidAuthManagement : errors.roleNotFound],
      [() => users.enable(), isEnabled ? {} : errors.rootUserMissing],
      [() => (isEnabled ? users.enable() : users.disable()), {}],
    ]),
  ];
}

export function userChanges(scene: Scene): Activity {
  const admin = scene.cluster.client('admin');
  let model: Model = { name: 'u' };
  const step = async (client: Client): Promise<void> => {
    const [send, outcome] = scene.dice.pick(steps(scene, client, model));
    const error = await send().then(
      () => undefined,
      (thrown: Error) => thrown,
    );
    // The request may still take effect at any time, so its names are not used again.
    if (isTransient(error)) model = { name: `${model.name}u` };
    else if (typeof outcome === 'function') scene.expect(`the error of ${send}`, error?.message, outcome().message);
    else {
      scene.expect(`the error of ${send}`, error?.message, undefined);
      model = { ...model, ...outcome };
    }
  };
  return { run: () => scene.repeat(400, () => step(admin)), check: () => step(scene.client()) };
}
