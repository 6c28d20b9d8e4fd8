/** Tells the user where a failed demo has left its files. */
export const keptText = (folder: string): string =>
  `the logs and data of the nodes are kept in ${folder}; delete that folder when you no longer need them`;
