// What the parts of one worker share during one session.

import { type Kind, keySegment } from '../../base/arguments.js';
import type { Connection } from '../../connection/connection.js';
import type { Kv } from '../../kv/kv.js';
import type { Session } from '../../lease/session.js';
import type { Watches } from '../../watch/watch.js';
import { GROUP_SEGMENT, type Layout } from './layout.js';

export const resourceId: Kind = {
  takes: `${keySegment.takes}, other than "${GROUP_SEGMENT}"`,
  accepts: (value) => keySegment.accepts(value) && value !== GROUP_SEGMENT,
};

/** One group's keys, and the means to reach them. */
export interface GroupAccess {
  readonly connection: Connection;
  readonly kv: Kv;
  readonly watches: Watches;
  readonly layout: Layout;
}

export interface Context extends GroupAccess {
  readonly session: Session;
  /** Reports an error from which the worker recovers by itself. */
  readonly report: (error: unknown) => void;
}
