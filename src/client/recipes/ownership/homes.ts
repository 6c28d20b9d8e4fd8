// Keeps the resources of a restarting worker for it. A resource's home key names its last worker and has no lease, so it
// outlasts both that worker and the coordinator.

import { encodeHome, encodePlan, type Home } from './records.js';

export interface Clock {
  nowMs(): number;
  wallMs(): number;
}

interface Wait {
  readonly untilMs: number;
  /** The same time for the next coordinator. */
  readonly untilWallMs: number;
}

export class Homes {
  readonly #clock: Clock;
  readonly #wantedOf: (resource: string) => Home | undefined;
  readonly #stored = new Map<string, Home>();
  /** The number of stored homes with each name. No count is 0. */
  readonly #counts = new Map<string, number>();
  /** The resources whose home keys differ from their assignments, each with the right home. */
  readonly #wrong = new Map<string, Home | undefined>();
  /** The names that are absent although resources have them as their home. */
  readonly #waits = new Map<string, Wait>();
  /** The deadlines in the plan key. */
  #published: ReadonlyMap<string, number> = new Map();

  constructor(clock: Clock, wantedOf: (resource: string) => Home | undefined) {
    this.#clock = clock;
    this.#wantedOf = wantedOf;
  }

  get(resource: string): Home | undefined {
    return this.#stored.get(resource);
  }

  set(resource: string, home: Home | undefined): void {
    const old = this.#stored.get(resource);
    if (home === undefined) this.#stored.delete(resource);
    else {
      this.#stored.set(resource, home);
      this.#counts.set(home.name, (this.#counts.get(home.name) ?? 0) + 1);
    }
    this.recheck(resource);
    if (old === undefined) return;
    const count = (this.#counts.get(old.name) as number) - 1;
    if (count > 0) this.#counts.set(old.name, count);
    else {
      this.#counts.delete(old.name);
      this.#waits.delete(old.name);
    }
  }

  /** Called when a resource or its assignment has changed. It compares at once, so that a standby has no backlog. */
  recheck(resource: string): void {
    const [wanted, stored] = [this.#wantedOf(resource), this.get(resource)];
    if (wanted?.name === stored?.name && wanted?.restartDelayMs === stored?.restartDelayMs)
      this.#wrong.delete(resource);
    else this.#wrong.set(resource, wanted);
  }

  setPublished(deadlines: ReadonlyMap<string, number>): void {
    this.#published = deadlines;
  }

  returned(name: string): void {
    this.#waits.delete(name);
  }

  /** When the wait for an absent worker ends. An earlier coordinator's deadline can only shorten it. */
  awaitedUntilMs({ name, restartDelayMs }: Home): number {
    let wait = this.#waits.get(name);
    if (wait === undefined) {
      const wallMs = this.#clock.wallMs();
      const untilWallMs = Math.round(Math.min(wallMs + restartDelayMs, this.#published.get(name) ?? Infinity));
      wait = { untilMs: this.#clock.nowMs() + untilWallMs - wallMs, untilWallMs };
      this.#waits.set(name, wait);
    }
    return wait.untilMs;
  }

  get #deadlines(): Map<string, number> {
    const nowMs = this.#clock.nowMs();
    return new Map(
      [...this.#waits].map(([name, { untilMs, untilWallMs }]) => [name, untilMs > nowMs ? untilWallMs : 0]),
    );
  }

  /** The value for the plan key. */
  get plan(): string {
    return encodePlan(this.#deadlines);
  }

  get isPublished(): boolean {
    if (this.#waits.size !== this.#published.size) return false;
    return [...this.#deadlines].every(([name, deadline]) => this.#published.get(name) === deadline);
  }

  /** Returns up to `count` home keys to write or (without a value) to delete. They are returned until they are stored. */
  corrections(count: number): [string, string | undefined][] {
    const found: [string, string | undefined][] = [];
    for (const [resource, wanted] of this.#wrong) {
      if (found.length >= count) break;
      found.push([resource, wanted && encodeHome(wanted)]);
    }
    return found;
  }
}
