// The versions that `kvctl version` prints.

export { VERSION } from '../../../../src/version.js';

/** The version of the etcd API that kvctl reports. */
export const API_VERSION = '3.6';
