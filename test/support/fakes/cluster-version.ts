import { MemberChange } from '../../../proto/gen/placement.js';
import { MemberAction } from '../../../src/mvcc/tables/member-table.js';

/** The entry with which release 0.1.0 set the incarnation, and so cluster version 5. */
export const encodeIncarnation = (incarnationId: bigint): Uint8Array =>
  MemberChange.encode({ action: MemberAction.zone, member: { ID: 0n }, incarnationId });
