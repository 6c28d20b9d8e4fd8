/** The folder for temporary copies of snapshots in etcd's format. An operator may link it to another volume. */
export const spoolIn = (dataDir: string): string => `${dataDir}/spool`;
