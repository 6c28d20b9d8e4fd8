// The readiness notification that a systemd unit with Type=notify waits for.
//
// It is a datagram on a Unix socket, which Node cannot send, so systemd's own systemd-notify sends it. That program
// handles abstract sockets, and waits until systemd has attributed the message to the unit. As root it sends in the
// name of this process. As another user it sends in its own name, which systemd accepts only with NotifyAccess=all.

import { execFile } from 'node:child_process';
import type { Logger } from '../../src/runtime/ports.js';

/** systemd-notify itself waits 5 s for systemd. */
const NOTIFY_TIMEOUT_MS = 10_000;
/** Searched after the PATH of the unit, which may name only Node's directory. */
const SYSTEM_PATH = '/usr/bin:/bin';

/** Does nothing unless NOTIFY_SOCKET is set. Never rejects: a failure is logged. */
export function notifyReady(env: NodeJS.ProcessEnv, logger: Pick<Logger, 'info' | 'error'>): Promise<void> {
  const socket = env['NOTIFY_SOCKET'];
  if (socket === undefined || socket === '') return Promise.resolve();
  const PATH = env['PATH'] ? `${env['PATH']}:${SYSTEM_PATH}` : SYSTEM_PATH;
  const options = { env: { PATH, NOTIFY_SOCKET: socket }, timeout: NOTIFY_TIMEOUT_MS };
  return new Promise((resolve) => {
    execFile('systemd-notify', ['--ready'], options, (error, _, stderr) => {
      if (error === null) {
        const hint = process.getuid?.() === 0 ? '' : '; systemd accepts it only if the unit has NotifyAccess=all';
        logger.info({ socket }, `sent READY=1 to systemd${hint}`);
      } else {
        logger.error(
          { socket, error: stderr.trim() || error.message },
          'systemd-notify failed to send READY=1; a unit with Type=notify will time out: install it, or use Type=exec',
        );
      }
      resolve();
    });
  });
}
