// The reserves of a member, one on each file system that holds its data.

import { stat } from 'node:fs/promises';
import { limits } from '../../limits.js';
import type { SpaceReserve } from '../../runtime/ports.js';
import { startTimer } from '../../timer.js';
import { VolumeReserve } from './volume-reserve.js';

/** The reserve of a store's file system. Undefined if there is none, as in an offline tool. */
export type ReserveOf = () => VolumeReserve | undefined;

export const deviceOf = async (path: string): Promise<bigint | undefined> =>
  (await stat(path, { bigint: true }).catch(() => undefined))?.dev;

export class Reserves implements SpaceReserve {
  readonly #folders: readonly string[];
  readonly #volumes = new Map<bigint | undefined, VolumeReserve>();
  #timer: ReturnType<typeof startTimer> | undefined;
  #polling: Promise<void> = Promise.resolve();
  #isClosed = false;

  /** The first of `folders` on each file system gets the reserve. */
  constructor(folders: readonly string[]) {
    this.#folders = folders;
  }

  on(device: bigint | undefined): VolumeReserve | undefined {
    return this.#volumes.get(device);
  }

  /** Releases the space that opening the stores needs, if the disk lacks it. */
  async prepare(): Promise<void> {
    await this.#findVolumes();
    for (const volume of this.#volumes.values()) await volume.release(volume.startBytes);
  }

  async #findVolumes(): Promise<void> {
    for (const folder of this.#folders) {
      const device = await deviceOf(folder);
      if (device !== undefined && !this.#volumes.has(device))
        this.#volumes.set(device, await VolumeReserve.open(folder));
    }
  }

  get shortage(): string | undefined {
    for (const { shortage } of this.#volumes.values()) if (shortage !== undefined) return shortage;
    return undefined;
  }

  get coversStart(): boolean {
    return [...this.#volumes.values()].every(({ coversStart }) => coversStart);
  }

  async spareBytes(folder: string): Promise<number | undefined> {
    return this.on(await deviceOf(folder))?.spareBytes();
  }

  start(): void {
    // A new member had no folders at `prepare`.
    this.#polling = this.#findVolumes().then(() => {
      for (const volume of this.#volumes.values()) volume.waits = !this.#isClosed;
      return this.#poll();
    });
  }

  async #poll(): Promise<void> {
    for (const volume of this.#volumes.values()) await volume.refill();
    if (this.#isClosed) return;
    this.#timer = startTimer(limits.diskSpacePollMs, () => {
      this.#polling = this.#poll();
    });
    this.#timer.unref();
  }

  close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    for (const volume of this.#volumes.values()) volume.waits = false;
    return this.#polling;
  }
}
