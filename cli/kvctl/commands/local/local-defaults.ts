// Defaults that both the help of `kvctl cluster` and its messages need.

export const DEFAULT_CLUSTER_DIR = '.hexkeep';
