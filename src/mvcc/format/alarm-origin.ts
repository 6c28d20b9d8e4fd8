// Records who has raised an alarm, so that the cluster disarms none of an operator.
//
// Invariant: the origin changes the outcome of no command, because an alarm that a release before 0.4.0 has stored has
// none, although other replicas may have recorded it. [compat:data]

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
