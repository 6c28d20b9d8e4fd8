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
  readonly #exists: (resource: string) => boolean;
  readonly #stored = new Map<string, Home>();
  /** The number of stored homes with each name. No count is 0. */
  readonly #counts = new Map<string, number>();
  /** The resources whose home keys may differ from their assignments. */
  readonly #unchecked = new Set<string>();
  /** The names that are absent although resources have them as their home. */
  readonly #waits = new Map<string, Wait>();
  /** The deadlines in the plan key. */
  #published: ReadonlyMap<string, number> = new Map();

  constructor(clock: Clock, exists: (resource: string) => boolean) {
    this.#clock = clock;
    this.#exists = exists;
  }

  get isEmpty(): boolean {
    return this.#stored.size === 0;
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

  /** Called when a resource or its assignment has changed. A standby checks nothing, so it must not keep removed resources. */
  recheck(resource: string): void {
    if (this.#exists(resource) || this.#stored.has(resource)) this.#unchecked.add(resource);
    else this.#unchecked.delete(resource);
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
  corrections(count: number, wantedOf: (resource: string) => Home | undefined): [string, string | undefined][] {
    const found: [string, string | undefined][] = [];
    for (const resource of this.#unchecked) {
      if (found.length >= count) break;
      const [wanted, stored] = [wantedOf(resource), this.get(resource)].map((home) => home && encodeHome(home));
      if (wanted === stored) this.#unchecked.delete(resource);
      else found.push([resource, wanted]);
    }
    return found;
  }
}
