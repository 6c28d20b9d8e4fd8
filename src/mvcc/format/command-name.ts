// Identifies a command while it passes between members, for tracing.

import { asBuffer } from '../../bytes.js';

/**
 * The origin and request number in the header of an encoded command (see command.ts). They are unique, and adding a
 * revision does not change them.
 */
export const commandNameOf = (data: Uint8Array): string => asBuffer(data).toString('latin1', 1, 17);
