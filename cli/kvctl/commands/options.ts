import type { Run } from '../command-spec.js';
import { globalOptions } from '../help-layout.js';
import { fromUtf8, write } from '../text.js';

export const options: Run = async () => write(fromUtf8(globalOptions([])));
