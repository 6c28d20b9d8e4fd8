import type { Mutant } from '../types.js';

export const usersMutants: readonly Mutant[] = [
  {
    name: 'served-without-permit',
    layer: 'auth',
    what: 'A member keeps serving after its authorization lease has expired (U1): an isolated or paused member honours revoked permissions.',
    patches: [
      {
        file: 'src/auth/auth.ts',
        find: '    if (!this.#permits.isValid) throw errors.noLeader();\n',
        replace: '',
      },
      {
        file: 'src/auth/auth.ts',
        find: 'this.enabled ? this.#permits.renewal() : undefined',
        replace: 'undefined',
      },
      {
        file: 'src/auth/auth.ts',
        find: 'if (this.enabled && !this.#permits.isValid) this.#open?.lapsed();',
        replace: '',
      },
    ],
    hint: { world: 'users' },
  },
  {
    name: 'change-of-rights-not-waited-for',
    layer: 'auth',
    what: 'A permission change is acknowledged once one member has applied it, before all members enforce it (U4): the others still use the old permissions.',
    patches: [
      {
        file: 'src/auth/auth.ts',
        find: '    if (wasEnabled || this.enabled) await this.#permits.settle(this.#table.revision);\n',
        replace: '',
      },
    ],
    hint: { world: 'users' },
  },
  {
    name: 'open-watches-not-checked-again',
    layer: 'auth',
    what: 'Changed permissions apply only to new requests (U3): an open watch keeps delivering events that its caller may no longer read.',
    patches: [
      {
        file: 'src/server/access.ts',
        find: 'if (now?.keeps(stream.caller as Principal) !== true) stream.cut(errors.permissionsChanged());',
        replace: '',
      },
    ],
    hint: { world: 'users' },
  },
  {
    name: 'caller-not-checked-at-apply',
    layer: 'auth',
    what: 'An administrative command is checked only on arrival (U5): it takes effect after its caller has lost the root role.',
    patches: [
      {
        file: 'src/mvcc/apply/executor.ts',
        find: '      if (isAdministrative(command.kind)) registry.checkCaller(command);\n',
        replace: '',
      },
    ],
    hint: { world: 'users' },
  },
  {
    name: 'fence-ignored',
    layer: 'auth',
    what: 'A write is applied regardless of its fence (U6): a delayed write takes effect after its permission was revoked.',
    patches: [
      {
        file: 'src/mvcc/apply/executor.ts',
        find: '(command.fence ?? 0) < registry.users.fence &&',
        replace: '(command.fence ?? 0) < 0 &&',
      },
    ],
    hint: { world: 'users' },
  },
  {
    name: 'lease-keys-not-checked-at-apply',
    layer: 'auth',
    what: "A lease's keys are checked only when the revocation arrives (U7): it deletes a key that another user has attached since.",
    patches: [
      {
        file: 'src/mvcc/apply/lease-commands.ts',
        find: 'if (table.keyOutside(id, permitted) === undefined) return;',
        replace: 'if (permitted.length >= 0) return;',
      },
    ],
    hint: { world: 'users' },
  },
  {
    name: 'repair-needs-no-proof',
    layer: 'auth',
    what: 'A request for the snapshot of a repair counts as a public query (U8): a stranger on the peer port copies all keys.',
    patches: [
      {
        file: 'src/multiraft/transport/transport.ts',
        find: ' && query.repair?.copies !== true',
        replace: '',
      },
    ],
    hint: { world: 'users' },
  },
];
