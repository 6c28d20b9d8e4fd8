// Stamps tie the log and the state to each other and to their data directory. A member that started with an empty, foreign
// or outdated log would have forgotten votes and entries that it acknowledged.
//
// There are three stamps: one in the folder of the log, one in that of the state, and the record `member/stamps.json`.
// They share a random ID and a sequence number, which rises at every start and every clean stop. They are written in the
// order log, state, record, so this holds after a crash at any point:
//
//   record <= state <= log <= state + 1
//
// A missing stamp has the number 0. The record is first written with 0, to fix the ID. So a first start and the upgrade of
// data without stamps are the ordinary step from 0 to 1.

import { FIRST_PARTITION, SYSTEM_GROUP } from '../../proto/slots.js';
import { encryptedPath } from '../disk/encryption/encrypted-disk.js';
import { ConfigError, CorruptionError, DAMAGE_REMEDY } from '../errors.js';
import { type Disk, type Random, STAMP_FILE } from '../runtime/ports.js';
import { decodeJsonFile, encodeJsonFile } from './json-file.js';
import { formsOf, type LockedDirectory } from './locked-directory.js';
import { openStateStore } from './shared-state.js';

export interface StampOwner {
  readonly clusterId: bigint;
  readonly memberId: bigint;
}

interface Stamp {
  /**
   * The random ID of the data directory. A member that is wiped and restarted keeps its member ID, but gets a new
   * directory ID.
   */
  readonly id: string;
  readonly sequence: number;
  readonly owner: string;
  readonly isEncrypted: boolean;
  /** The WAL directory when the stamp was written. Used only in messages, because the log may be moved. */
  readonly walDir?: string | undefined;
}

type Part = 'log' | 'state';

const nameOf = ({ clusterId, memberId }: StampOwner): string =>
  `member ${memberId.toString(16)} of cluster ${clusterId.toString(16)}`;

const stampIn = (folder: string): string => `${folder}/${STAMP_FILE}`;

export class Stamps {
  readonly #directory: LockedDirectory;
  readonly #recordFile: string;
  /**
   * The fields that the three stamp files share, with the sequence number in the state folder's file. Undefined if
   * there are no stamp files.
   */
  #current: Stamp | undefined;

  constructor(directory: LockedDirectory) {
    this.#directory = directory;
    this.#recordFile = `${directory.dataDir}/member/stamps.json`;
  }

  /** Removes leftover stamp files, which record who owns the log and the state, from a directory that holds no data. */
  async remove(): Promise<void> {
    const { disk, log, state } = this.#directory;
    for (const folder of [...formsOf(log), ...formsOf(state)]) await disk.remove(stampIn(folder));
    await disk.remove(this.#recordFile);
    this.#current = undefined;
  }

  /**
   * Rejects with CorruptionError if the log or the state is empty, foreign or stale. `isEncrypted` says which form of
   * them is authoritative, and `disk` reads that form.
   */
  async check(disk: Disk, isEncrypted: boolean): Promise<void> {
    const directory = this.#directory;
    const [log, state] = [this.#folder('log', isEncrypted), this.#folder('state', isEncrypted)];
    const [logStamp, stateStamp] = [await this.#read(log), await this.#read(state)];
    const record = (await this.#parse(this.#recordFile, this.#recordFile)) ?? stateStamp;
    await this.#refuseForeign(record);
    // A release before 0.1.0 drops the stamp files when it encrypts or decrypts the data. In that case a missing file
    // counts as having the recorded sequence number. [compat:data]
    const unstamped = record === undefined || record.isEncrypted === isEncrypted ? 0 : record.sequence;
    const [logAt, stateAt] = [logStamp?.sequence ?? unstamped, stateStamp?.sequence ?? unstamped];
    const recordAt = record?.sequence ?? 0;
    const [hasLog, hasState] = [await directory.hasData(log), await directory.hasData(state)];
    const isStamped = Math.max(recordAt, logAt, stateAt) > 0;
    // Every release creates the state before the log, and applies only what the log holds.
    const isLogLost =
      !hasLog && (isStamped || (await directory.isLeftBehind(log)) || (hasState && (await this.#hasApplied(disk))));
    if (isLogLost) throw await this.#missing('log', isEncrypted, record);
    if (!hasState && hasLog) throw await this.#missing('state', isEncrypted, record);
    if (logAt < Math.max(recordAt, stateAt)) throw this.#stale('log', log, logAt, Math.max(recordAt, stateAt));
    if (stateAt < Math.max(recordAt, logAt - 1)) throw this.#stale('state', state, stateAt, logAt);
    this.#current = record && { ...record, sequence: stateAt };
  }

  /**
   * Call it after `check`, before the data is encrypted or decrypted. It rewrites the stamp files that a release before 0.1.0 has
   * dropped, without which the data would look like another member's once it has its former form again. [compat:data]
   */
  async recordForm(isEncrypted: boolean): Promise<void> {
    const current = this.#current;
    if (current !== undefined && current.isEncrypted !== isEncrypted) await this.#advance({ ...current, isEncrypted });
  }

  /** Rejects with CorruptionError if the log or the state has the stamp of another data directory. */
  async refuseForeign(): Promise<void> {
    await this.#refuseForeign(await this.#parse(this.#recordFile, this.#recordFile));
  }

  /** Throws CorruptionError if the identity file describes a different member than the checked stamps. */
  checkOwner(identityFile: string, owner: StampOwner): void {
    const stamped = this.#current?.owner;
    if (stamped === undefined || stamped === nameOf(owner)) return;
    const what = `it describes ${nameOf(owner)}, but the log and the state belong to ${stamped}`;
    throw new CorruptionError(identityFile, -1, what, `Put the right file back. If it is lost: ${DAMAGE_REMEDY}`);
  }

  /**
   * Increments the sequence number in the stamp files, so that every earlier copy of the log or the state is detected
   * as stale. Both must hold data, and must have been checked or be new.
   */
  async renew(owner: StampOwner, isEncrypted: boolean, random: Random): Promise<void> {
    const fields = { owner: nameOf(owner), isEncrypted, walDir: this.#directory.walDir };
    if (this.#current === undefined) {
      this.#current = { id: random.uint64().toString(16), sequence: 0, ...fields };
      await this.#write(this.#recordFile, this.#current);
    }
    await this.#advance({ ...this.#current, ...fields });
  }

  /**
   * Like `renew`, for use after the stores are closed. Does nothing if the folders were removed or replaced meanwhile.
   */
  async renewAtStop(): Promise<void> {
    const current = this.#current;
    if (current === undefined) return;
    for (const part of ['log', 'state'] as const) {
      const found = await this.#read(this.#folder(part, current.isEncrypted));
      if (found?.id !== current.id || found.sequence !== current.sequence) return;
    }
    await this.#advance(current);
  }

  async #advance(from: Stamp): Promise<void> {
    const next = { ...from, sequence: from.sequence + 1 };
    await this.#write(stampIn(this.#folder('log', next.isEncrypted)), next);
    await this.#write(stampIn(this.#folder('state', next.isEncrypted)), next);
    await this.#write(this.#recordFile, next);
    this.#current = next;
  }

  #folder(part: Part, isEncrypted: boolean): string {
    return isEncrypted ? encryptedPath(this.#directory[part]) : this.#directory[part];
  }

  #write(file: string, stamp: Stamp): Promise<void> {
    return this.#directory.disk.writeFile(file, encodeJsonFile(JSON.stringify(stamp)));
  }

  #read(folder: string): Promise<Stamp | undefined> {
    return this.#parse(stampIn(folder), stampIn(this.#directory.placeOf(folder)));
  }

  async #parse(file: string, shown: string): Promise<Stamp | undefined> {
    const bytes = await this.#directory.disk.readFile(file);
    if (bytes === undefined) return undefined;
    const json = decodeJsonFile(shown, bytes);
    try {
      const stamp = JSON.parse(json) as Stamp;
      if (typeof stamp.id === 'string' && Number.isSafeInteger(stamp.sequence)) return stamp;
    } catch {
      // Invalid JSON is reported below, like a missing field.
    }
    throw new CorruptionError(
      shown,
      0,
      'this file records which member owns the folder, but its contents are invalid',
      DAMAGE_REMEDY,
    );
  }

  async #hasApplied(disk: Disk): Promise<boolean> {
    const store = await openStateStore({ disk }, this.#directory.state);
    try {
      for (const group of [SYSTEM_GROUP, FIRST_PARTITION]) {
        if ((await store.openGroup(group)).appliedIndex > 0) return true;
      }
      return false;
    } finally {
      await store.close();
    }
  }

  /** Checks both the plaintext and the encrypted form, because startup removes the one that is not authoritative. */
  async #refuseForeign(record: Stamp | undefined): Promise<void> {
    for (const part of ['log', 'state'] as const) {
      for (const folder of formsOf(this.#directory[part])) {
        const stamp = await this.#read(folder);
        if (stamp === undefined || stamp.id === record?.id) continue;
        const what = `this ${part} belongs to another data directory, of ${stamp.owner}`;
        throw this.#refusal(part, folder, what, `Check the mounts, --data-dir and --wal-dir`);
      }
    }
  }

  async #missing(part: Part, isEncrypted: boolean, record: Stamp | undefined): Promise<Error> {
    const directory = this.#directory;
    const folder = this.#folder(part, isEncrypted);
    const place = directory.placeOf(folder);
    if (!isEncrypted && (await directory.hasData(encryptedPath(folder)))) {
      const what = `the ${part} is encrypted, but member/encryption.json with its keys is missing`;
      return this.#refusal(part, encryptedPath(folder), what, 'Put that file back');
    }
    if (await directory.isLeftBehind(folder)) {
      return new ConfigError(
        `the log of this member is in ${folder}, not in --wal-dir: move the files of that folder to ${place}, or start without --wal-dir`,
      );
    }
    if (part === 'log' && record?.walDir !== undefined && record.walDir !== directory.walDir) {
      return new ConfigError(
        `${place} holds no log: this member last ran with --wal-dir=${record.walDir}; move the files of its log to ${place}, or start kvd with that flag`,
      );
    }
    return this.#refusal(part, folder, `the ${part} of this member is missing`, 'If its disk is not mounted, mount it');
  }

  #stale(part: Part, folder: string, found: number, expected: number): Error {
    const what =
      found === 0
        ? `this ${part} lacks the file ${STAMP_FILE}, which ties it to this member, so it is an old copy or belongs to another member`
        : `this ${part} is an old copy: the member has run since it was made (its ${STAMP_FILE} has sequence number ${found} instead of ${expected})`;
    return this.#refusal(part, folder, what, `Put the current ${part} there`);
  }

  #refusal(part: Part, folder: string, what: string, action: string): CorruptionError {
    const wal =
      this.#directory.walDir === undefined ? '' : ' Empty the WAL directory together with the data directory.';
    const remedy = `${action}, and start again. If the ${part} is lost, treat the member as damaged. ${DAMAGE_REMEDY}${wal}`;
    return new CorruptionError(this.#directory.placeOf(folder), -1, what, remedy);
  }
}
