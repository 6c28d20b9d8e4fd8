// The backoff that keeps a recurring fault from moving leaders back and forth. A disk, a link and the target of failed
// transfers each have a probation, during which balancing avoids the member (S12 of docs/design/rules.md).

import { limits } from '../../limits.js';

export class Probation {
  readonly #beatsMin: number;
  readonly #beatsMax: number;
  /** The length of the latest probation in heartbeat intervals; 0 if there has been none for a long time. */
  #lengthBeats = 0;
  /** Heartbeat intervals since the fault was last seen. */
  #soundBeats = 0;

  constructor(beatsPerElection: number) {
    this.#beatsMin = limits.probationElectionsMin * beatsPerElection;
    this.#beatsMax = limits.probationElectionsMax * beatsPerElection;
  }

  get isActive(): boolean {
    return this.#soundBeats < this.#lengthBeats;
  }

  /** Called once per heartbeat interval. */
  beat(): void {
    if (++this.#soundBeats > 2 * this.#beatsMax) this.#lengthBeats = 0;
  }

  /** The fault has returned: begins a probation that is twice as long as the last one. */
  begin(): void {
    this.#lengthBeats = Math.min(this.#beatsMax, Math.max(this.#beatsMin, 2 * this.#lengthBeats));
    this.#soundBeats = 0;
  }

  /** The fault is present: an active probation starts over with the same length, and otherwise a new one begins. */
  renew(): void {
    if (this.isActive) this.#soundBeats = 0;
    else this.begin();
  }
}
