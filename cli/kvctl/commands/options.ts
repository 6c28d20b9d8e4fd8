import type { Run } from '../command-spec.js';
import { optionsHelp } from '../help.js';
import { write } from '../text.js';

export const options: Run = async () => write(optionsHelp());
