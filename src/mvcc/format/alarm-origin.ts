// Marks the alarms that a member has raised by itself, so that the cluster disarms none of an operator.
//
// Invariant: the mark changes the outcome of no command, because a replica of a release before 0.4.0 drops it. Its alarm
// then stays like an operator's. [compat:peer]

import { AlarmOrigin } from '../../../proto/gen/limits.js';

/** `message` is an encoded AlarmRequest or AlarmMember. */
export const withOrigin = (message: Uint8Array, automatic: boolean): Uint8Array =>
  Buffer.concat([message, AlarmOrigin.encode({ automatic })]);

export function isAutomatic(message: Uint8Array): boolean {
  try {
    return AlarmOrigin.decode(message).automatic;
  } catch {
    // Releases before 0.1.0 log some requests as the client sent them, with any unknown fields. [compat:data]
    return false;
  }
}
