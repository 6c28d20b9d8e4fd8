// How many clients may be connected. Each takes a file descriptor, and without one a store can not go on: it needs them at any
// time, for files that it begins and for those that it reads again.

import type { Socket } from 'node:net';
import { ConfigError } from '../../errors.js';
import type { ConnectionCounts } from '../../rpc/handlers.js';
import { openFilesMax } from '../../runtime/open-file-limit.js';

/** LevelDB keeps so many of all for tables (its env_posix.cc). */
const TABLES_SHARE = 1 / 5;
/** What else is open: logs and files under way, peers, listeners, connections that are being refused, Node's own. etcd's figure. */
const RESERVED = 150;
const OPEN_FILES_MIN = 256;

/** Throws ConfigError when there is no room for clients. */
export function connectionsFor(openFiles: number): number {
  if (openFiles < OPEN_FILES_MIN) {
    throw new ConfigError(
      `this process may open ${openFiles} files, and needs ${OPEN_FILES_MIN} at least: allow more, for example with ulimit -n 65536`,
    );
  }
  return Math.floor(openFiles * (1 - TABLES_SHARE)) - RESERVED;
}

export class Connections implements ConnectionCounts {
  readonly max: number;
  open = 0;
  refused = 0;
  untrusted = 0;

  constructor(max: number) {
    this.max = max;
  }

  /** Counts the connection until it is closed; false: there are too many. */
  admit(socket: Socket): boolean {
    if (this.open >= this.max) {
      this.refused++;
      return false;
    }
    this.open++;
    socket.once('close', () => this.open--);
    return true;
  }
}

let ofProcess: Connections | undefined;

/** What all fronts of this process share, as they share its files. */
export function connectionsOfProcess(): Connections {
  ofProcess ??= new Connections(connectionsFor(openFilesMax()));
  return ofProcess;
}
