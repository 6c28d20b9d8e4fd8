import type { Run } from '../../syntax/command-spec.js';
import { write } from '../../text.js';
import { API_VERSION, VERSION } from './versions.js';

export const version: Run = async () => {
  write(`kvctl version: ${VERSION}\nAPI version: ${API_VERSION}\n`);
};
