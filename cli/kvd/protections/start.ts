// What the check of protections knows about a start.

import type { Mention, Settings } from '../settings.js';

export interface Start {
  /** The settings that the member would use. */
  readonly settings: Settings;
  /** Everything that the operator has written, whether it is used or not. */
  readonly mentions: readonly Mention[];
  /** The configuration file that replaces the flags and variables. */
  readonly file: string | undefined;
  readonly home: string | undefined;
  readonly hasData: (dataDir: string) => boolean;
}
