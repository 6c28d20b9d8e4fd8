import type { Run } from '../command-spec.js';
import { ignoreArguments } from '../exit.js';
import { write } from '../text.js';
import { API_VERSION, VERSION } from '../version.js';

export const version: Run = async (_context, args) => {
  ignoreArguments(args);
  write(`kvctl version: ${VERSION}\nAPI version: ${API_VERSION}\n`);
};
