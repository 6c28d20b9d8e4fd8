// Why a process that serves only its probes is not ready. kvctl matches on these texts.

export const STARTING = 'the member has not joined its cluster yet';
export const UPGRADING = 'the member is converting the data of an earlier release, or waits for a quorum to do so';
export const REPAIRING = 'the member is repairing its state from its peers';
export const WAITING_FOR_READS = 'the member cannot open its stores, because reads of its disk fail';
export const WAITING_FOR_SPACE = 'the member cannot reopen its stores, because its disk is full';
