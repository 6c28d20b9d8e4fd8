// Records who has raised an alarm, so that the cluster disarms none of an operator.
//
// Invariant: the origin changes the outcome of no command, because a replica of a release before 0.4.0 drops it.
// [compat:peer]

import { AlarmOrigin, WithAlarmOrigin } from '../../../proto/gen/limits.js';

/** `message` is an encoded AlarmRequest or AlarmMember. */
export const withOrigin = (message: Uint8Array, origin: AlarmOrigin): Uint8Array =>
  Buffer.concat([message, WithAlarmOrigin.encode({ origin })]);

export function originIn(message: Uint8Array): AlarmOrigin {
  try {
    return WithAlarmOrigin.decode(message).origin;
  } catch {
    // Releases before 0.1.0 log some requests as the client sent them, with any unknown fields. [compat:data]
    return AlarmOrigin.UNRECORDED;
  }
}

/** The origin of an alarm that was raised twice is the one that keeps it longer. */
export const strongerOrigin = (first: AlarmOrigin, second: AlarmOrigin): AlarmOrigin =>
  first === AlarmOrigin.BY_OPERATOR || second === AlarmOrigin.BY_MEMBER ? first : second;
