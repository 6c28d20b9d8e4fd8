/** Writes a line of progress to stderr. Stdout has only the results. */
export const note = (text: string): void => void process.stderr.write(`${text}\n`);
