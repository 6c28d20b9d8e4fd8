// The refusal of a start that would lose a protection.

import { ConfigError } from '../../../src/errors.js';

/** Its message names the setting and the remedy, so it needs no hints about unknown keys. */
export class LostProtectionError extends ConfigError {}
