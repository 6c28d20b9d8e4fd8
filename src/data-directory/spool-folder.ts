/** The folder that holds partitions fetched from other members while a snapshot is streamed. It is emptied at startup. */
export const spoolIn = (dataDir: string): string => `${dataDir}/spool`;
