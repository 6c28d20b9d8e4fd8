// Operators use verbs to select requests in limits and audit filters.

/**
 * read: reads of keys, watches and member status. write: changes to keys, leases, locks and elections. renew: lease
 * keep-alives. auth: logins, users and roles. admin: all other root-only methods.
 */
export const VERBS = ['read', 'write', 'renew', 'auth', 'admin'] as const;
export type Verb = (typeof VERBS)[number];
