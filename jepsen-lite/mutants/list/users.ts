import type { Mutant } from '../types.js';

export const usersMutants: readonly Mutant[] = [
  {
    name: 'served-without-permit',
    layer: 'auth',
    what: 'A member serves on although its permit has ended (U1): who is cut off, or stood still, goes on by rights that were taken away.',
    patches: [
      {
        file: 'src/auth/auth.ts',
        find: '    if (!this.#permits.isValid) throw errors.noLeader();\n',
        replace: '',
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
    what: 'A change of rights is acknowledged when it is applied at one member, not when all follow it (U4): others still serve by the old ones.',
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
    what: 'Only new calls are checked by new rights (U3): a watch that is open goes on to show what its caller may not see any more.',
    patches: [
      {
        file: 'src/server/access.ts',
        find: 'if (now?.keeps(stream.caller as Principal) !== true) stream.cut(errors.rightsChanged());',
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
    what: 'A write is applied whatever its fence is (U6): one that was delayed takes effect after its permission was revoked.',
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
        find: '  if (table.keyOutside(id, permitted) !== undefined) throw errors.permissionDenied();\n',
        replace: '',
      },
    ],
    hint: { world: 'users' },
  },
];
