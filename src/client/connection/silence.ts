// Closes a connection whose server does not respond to a keepalive ping.
//
// grpc-js sends the pings, but its own timeout fires before the event loop has read the response. A process that was busy for
// longer than that timeout would lose a healthy connection, and with it its sessions.

import { startTimer } from '../../timer.js';
import type { ChannelSettings } from '../base/environment.js';

/** The timeout is counted in this many checks. The event loop reads the socket between any two, however late they are. */
const CHECKS = 4;
const CHECK_MS_MIN = 10;

interface Connected {
  readonly bytesRead: number;
  readonly destroyed: boolean;
  destroy(): unknown;
}

/**
 * grpc-js sends a ping at the latest `keepaliveTimeMs` after it has had both a call and the last response. That must be
 * the interval of this connection, which may be longer than the configured one.
 */
export function closeWhenSilent(
  socket: Connected,
  { keepaliveTimeMs, keepaliveTimeoutMs }: ChannelSettings,
  hasCalls: () => boolean,
): void {
  if (keepaliveTimeMs <= 0) return;
  const bytesAtStart = socket.bytesRead;
  let bytesRead = bytesAtStart;
  let pingDueMs: number | undefined;
  let silentChecks = 0;
  const check = (): void => {
    if (socket.destroyed) return;
    if (socket.bytesRead !== bytesRead) [bytesRead, pingDueMs, silentChecks] = [socket.bytesRead, undefined, 0];
    // No ping is sent before the server's first frame.
    if (bytesRead !== bytesAtStart && hasCalls()) {
      pingDueMs ??= performance.now() + keepaliveTimeMs;
      if (performance.now() >= pingDueMs) silentChecks++;
    }
    if (silentChecks > CHECKS) socket.destroy();
    else startTimer(Math.max(CHECK_MS_MIN, keepaliveTimeoutMs / CHECKS), check).unref();
  };
  check();
}
