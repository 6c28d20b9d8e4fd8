// The --grpc-keepalive-* flags.

import type { Keepalive } from '../../src/config.js';
import { parseDuration } from '../go-values.js';

interface Flags {
  text(name: string): string;
  warn(message: string): void;
}

/** As in etcd, there are no pings unless both durations are positive. */
export function keepaliveOf(read: Flags): Keepalive | undefined {
  const msOf = (name: string): number => {
    const text = read.text(name);
    const ms = parseDuration(Buffer.from(text).toString('latin1'));
    if (typeof ms === 'number') return ms;
    // Release 0.1 accepted any value, so this is no error.
    read.warn(`--${name}: "${text}" is not a duration, so clients are not pinged: write for example 30s`);
    return 0;
  };
  const [intervalMs, timeoutMs] = [msOf('grpc-keepalive-interval'), msOf('grpc-keepalive-timeout')];
  return intervalMs > 0 && timeoutMs > 0 ? { intervalMs, timeoutMs } : undefined;
}
