// Closes open connections when their certificate is revoked, or its CA is removed.

import type { TLSSocket } from 'node:tls';
import { every } from '../../runtime/intervals.js';
import type { Logger, Timer } from '../../runtime/ports.js';
import { realTimers } from '../../runtime/real.js';
import { type Admitted, Verdicts } from './admitted.js';
import type { Admission, Verifier } from './client-certificates.js';
import { POLL_MS } from './watched-file.js';

/** Verifying thousands of different chains takes seconds, so it is spread over ticks of the event loop. */
const SLICE_MS = 10;

interface TrustSource extends Verifier {
  /** Reloads changed files, and calls `recheck` if the CAs or the revocation list have changed. */
  refresh(logger: Logger): void;
}

interface Open {
  readonly admitted: Admitted;
  readonly onRefused: (reason: string) => void;
}

/**
 * The incoming and outgoing connections that use one TLS configuration. Invariant: each has been judged by the current
 * CAs and revocation list, or `#unchecked` has yet to reach it.
 */
export class OpenConnections {
  readonly #source: TrustSource;
  readonly #open = new Map<TLSSocket, Open>();
  #unchecked: Iterator<[TLSSocket, Open]> | undefined;
  #timer: Timer | undefined;

  constructor(source: TrustSource) {
    this.#source = source;
  }

  /**
   * Returns why a new connection is refused, or tracks it. `onRefused` receives the reason before a tracked connection is
   * closed.
   */
  add(socket: TLSSocket, admission: Admission, logger: Logger, onRefused: Open['onRefused']): string | undefined {
    if (admission.refusal !== undefined) return admission.refusal;
    const { admitted } = admission;
    if (admitted === undefined) return undefined;
    // The files may have changed during the handshake.
    const refusal = this.#verdicts().refusalOf(admitted);
    if (refusal !== undefined || socket.destroyed) return refusal;
    this.#open.set(socket, { admitted, onRefused });
    this.#timer ??= every(POLL_MS, () => this.#source.refresh(logger));
    socket.once('close', () => {
      this.#open.delete(socket);
      if (this.#open.size > 0) return;
      this.#timer?.cancel();
      this.#timer = undefined;
    });
    return undefined;
  }

  /** Call it when the CAs or the revocation list have changed. */
  recheck(): void {
    if (this.#open.size === 0) return;
    this.#unchecked = this.#open.entries();
    this.#checkSome(this.#unchecked, this.#verdicts());
  }

  #verdicts(): Verdicts {
    return new Verdicts(this.#source.trust, this.#source.revoked);
  }

  #checkSome(unchecked: Iterator<[TLSSocket, Open]>, verdicts: Verdicts): void {
    // A later change has begun anew.
    if (unchecked !== this.#unchecked) return;
    for (const endMs = performance.now() + SLICE_MS; performance.now() < endMs;) {
      const next = unchecked.next();
      if (next.done === true) return;
      const [socket, { admitted, onRefused }] = next.value;
      const reason = socket.destroyed ? undefined : verdicts.refusalOf(admitted);
      if (reason === undefined) continue;
      onRefused(reason);
      socket.destroy();
    }
    realTimers.defer(() => this.#checkSome(unchecked, verdicts));
  }
}
