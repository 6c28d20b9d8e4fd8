import type { Run } from '../../syntax/command-spec.js';
import { fromUtf8, write } from '../../text.js';
import { globalOptions } from './help-layout.js';

export const options: Run = async () => write(fromUtf8(globalOptions([])));
