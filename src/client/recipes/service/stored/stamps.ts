// The stamp in the key of a send, by which an owner reads a long backlog in pages without changing its order.
//
// A stamp is REVISION.SEQUENCE.UNIQUE, with the first two in base 36 and of a fixed width. REVISION is one that the sender has seen.
// Invariant: the stamps of one process rise, and so do those of one cell, because its next owner begins at a later revision.

const REVISION_DIGITS = 11;
const SEQUENCE_DIGITS = 8;
/** In place of UNIQUE, it marks a send that the migration has moved. REVISION is then the one at which the send was made. */
export const MOVED = 'moved';

const padded = (value: number, digits: number): string => value.toString(36).padStart(digits, '0');

export const stampOf = (revision: number, sequence: number, unique: string): string =>
  `${padded(revision, REVISION_DIGITS)}.${padded(sequence, SEQUENCE_DIGITS)}.${unique}`;

/** The send was not made before this revision. It is 0 for a malformed stamp. */
export const revisionOfStamp = (stamp: string): number => Number.parseInt(stamp.slice(0, REVISION_DIGITS), 36) || 0;

/** The revision at which the send was made. `modRevision` is that of its key, which is lower if the key was copied from another store. */
export const revisionOfSend = (stamp: string, modRevision: number): number =>
  stamp.endsWith(MOVED) && stamp.at(-MOVED.length - 1) === '.'
    ? Math.min(revisionOfStamp(stamp), modRevision)
    : modRevision;
