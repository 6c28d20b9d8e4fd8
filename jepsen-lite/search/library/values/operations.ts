// Random reads and writes of one collection, through any of the classes that offer them.

import assert from 'node:assert/strict';
import { InvalidValueError } from '../../../../src/client/index.js';
import type { Scene } from '../scene.js';
import { type Listing, type Model, outcomeOf } from './model.js';
import { drawTrip, type Trip, type Version } from './version.js';

/** Keeps fares that are multiplied again and again exact. */
const FARE_MAX = 1e9;

export interface View {
  get(id: string): Trip | undefined | Promise<Trip | undefined>;
  put(id: string, value: Trip): unknown;
  delete(id: string): unknown;
  readonly list?: Listing;
  /** Its put knows what its get has returned. */
  readonly isAttempt: boolean;
  /** Its put does not wait for the validator, so a value that does not fit would fail the whole attempt. */
  readonly validatesLater: boolean;
}

export class Operations {
  readonly #scene: Scene;
  readonly #version: Version;
  readonly #model: Model;
  readonly #view: View;

  constructor(scene: Scene, version: Version, model: Model, view: View) {
    this.#scene = scene;
    this.#version = version;
    this.#model = model;
    this.#view = view;
  }

  async run(ids: readonly string[]): Promise<void> {
    const scene = this.#scene;
    let id = scene.pick(ids);
    const { list } = this.#view;
    const all = {
      get: () => this.#get(id),
      put: () => this.#put(id),
      update: () => this.#update(id),
      delete: () => (scene.chance(0.5) ? this.#delete(id) : this.#put(id)),
      ...(list && { list: () => this.#model.checkListing(this.#version, list, scene.chance(0.5)) }),
    };
    for (let count = 1 + scene.random.below(4); count > 0; count--) {
      if (scene.chance(0.4)) id = scene.pick(ids);
      const [name, operation] = scene.pick(Object.entries(all));
      scene.trace?.(`${name} ${id}`);
      await operation();
      scene.operations++;
    }
  }

  async #get(id: string): Promise<Trip | undefined> {
    const outcome = await outcomeOf(() => this.#view.get(id));
    this.#model.check(this.#version, id, outcome);
    return 'value' in outcome ? outcome.value : undefined;
  }

  async #put(id: string): Promise<void> {
    const trip = drawTrip(this.#scene);
    if (this.#version.fits(trip as unknown)) {
      await this.#view.put(id, trip);
      this.#model.put(this.#version, id, trip);
    } else if (!this.#view.validatesLater) {
      const { error } = await outcomeOf(() => this.#view.put(id, trip));
      assert(error instanceof InvalidValueError, `a put of ${id} that does not fit was not refused`);
    }
  }

  async #delete(id: string): Promise<void> {
    await this.#view.delete(id);
    this.#model.delete(id);
  }

  /** Changes the serial number and may remove the first leg or set the fare. Everything else that this version knows must stay. */
  async #update(id: string): Promise<void> {
    const scene = this.#scene;
    const read = await this.#get(id);
    const input = this.#model.inputOf(id);
    if (read === undefined || input === undefined) return;
    const [serial, removed] = [scene.nextId(), scene.random.below(2)];
    const meant = { ...read, serial, at: input.at, fare: input.fare, legs: input.legs.slice(removed) };
    // Only an attempt that changes no fare and no leg need not convert the fares back.
    const isConverted = !this.#view.isAttempt || removed > 0 || scene.chance(0.2);
    // The new fare in euros is the number of cents that was read.
    if (isConverted && removed === 0 && input.legs.length > 0 && read.fare < FARE_MAX) meant.fare = read.fare;
    await this.#view.put(id, isConverted ? meant : Object.assign(read, { serial }));
    this.#model.put(this.#version, id, meant);
  }
}
