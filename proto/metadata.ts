// Request metadata with which hexkeep.v1 extends etcd's RPCs. Other servers ignore it.

/**
 * For a Range or a read-only Txn, in whole milliseconds. The response may miss writes acknowledged within that time
 * before the request arrived, so the member can serve it from its own state. If it is 0 or absent, the read is
 * linearizable. See docs/guide/partitions.md.
 */
export const MAX_STALENESS_MS = 'hexkeep-max-staleness-ms';

/**
 * Identifies a Put, DeleteRange or Txn with up to 128 printable characters. A retry within a minute is not applied
 * again and gets the original response. See docs/reference/library-details.md.
 */
export const IDEMPOTENCY_KEY = 'idempotency-key';

/**
 * Sent with an idempotency key NAME.NUMBER. A value N promises that the client will not retry its writes NAME.1 to
 * NAME.N.
 */
export const IDEMPOTENCY_SETTLED = 'idempotency-settled';

/**
 * For a lease grant: a percent-encoded key. If a placement rule covers it, the lease is kept in the rule's regions. See
 * docs/guide/regions.md.
 */
export const LEASE_HOME = 'hexkeep-lease-home';

/**
 * The histories for which a request was made, separated by commas (identity.ts). A cluster that does not continue all of
 * them refuses the request. See docs/design/membership.md.
 */
export const INCARNATION = 'hexkeep-incarnation';

/**
 * Sent by a client that uses a cluster and its standby. A detached copy refuses the request. With the value PAIR_EXISTS, so
 * does a cluster that began empty and has never had a standby. See docs/design/standby.md.
 */
export const PAIR = 'hexkeep-pair';
export const PAIR_EXPECTED = 'expected';
export const PAIR_EXISTS = 'exists';

/** Capability in hexkeep.v1.Server.Describe: the server supports idempotency keys. */
export const IDEMPOTENCY_CAPABILITY = 'idempotency-keys';

/** Capability: the server implements hexkeep.v1.Pipeline. */
export const PIPELINE_CAPABILITY = 'pipeline';

/** Capability: the server reports which partitions it leads. */
export const ROUTES_CAPABILITY = 'routes';

/** Listed with the capabilities if the member compacts nothing by itself, and no client has ever compacted. */
export const KEEPS_ALL_HISTORY = 'keeps-all-history';
