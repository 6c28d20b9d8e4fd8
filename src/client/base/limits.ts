// The server's limit from which the library derives the sizes of its batches. The dashboard bundles this file.

/** The operations in one transaction: the default of `--max-txn-ops` in Hexkeep and etcd. */
export const TXN_OPERATIONS_MAX = 128;
/** A list of plain operations leaves space for the few that go with it. */
export const WRITES_PER_TXN_MAX = TXN_OPERATIONS_MAX - 8;
/** A nested transaction counts against the same limit as its parent, so a list of them must leave space. */
export const NESTED_PER_TXN_MAX = WRITES_PER_TXN_MAX / 2;
