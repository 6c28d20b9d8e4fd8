// Notices when a writer's key differs from that of its backup, as after an upgrade, a rotation or a change of writer.

import type { Catalog } from '../repository/catalog.js';
import { NeededKeys } from '../repository/needed-keys.js';
import type { HistoryOptions } from './full-schedule.js';

const NEEDS_KEY =
  'backup: later changes are encrypted, and cannot be restored without this key; a member of Hexkeep 0.6.0 needs it in --backup-encryption-key-file';
const IS_PLAINTEXT = 'backup: later changes are not encrypted';

export class KeyWatch {
  readonly #options: HistoryOptions;
  readonly #onChange: () => void;
  readonly #needed: NeededKeys;
  /** The writer's key at the last check. */
  #key: string | undefined;

  /** `onChange` must cause a full snapshot, so that later restores need one key and retention ends the need for others. */
  constructor(options: HistoryOptions, onChange: () => void) {
    this.#options = options;
    this.#onChange = onChange;
    this.#needed = new NeededKeys(options.repository, ({ message }) =>
      options.runtime.logger.warn({ error: message }, 'backup: cannot tell which encryption key an object needs'),
    );
  }

  /** Call it before the writer appends. It reads no more than two objects, and rejects if the target fails. */
  async checkEnd({ ranges, log }: Catalog, signal: AbortSignal): Promise<void> {
    const { repository } = this.#options;
    if (!repository.usesKeys || this.#key !== undefined) return;
    const atEnd = await new NeededKeys(repository).ofHistory({ ranges: ranges.slice(-1), log }, signal);
    this.#compare(atEnd);
    this.#report(atEnd);
  }

  /** Call it in each round. */
  async checkAll(catalog: Catalog, signal: AbortSignal): Promise<void> {
    if (!this.#options.repository.usesKeys) return;
    this.#compare([]);
    this.#report(await this.#needed.ofHistory(catalog, signal));
  }

  #compare(atEnd: readonly string[]): void {
    const { repository, runtime } = this.#options;
    const key = repository.keyName;
    if (key === this.#key) return;
    const earlierKeys = this.#key === undefined ? atEnd.filter((name) => name !== key) : [this.#key];
    this.#key = key;
    if (earlierKeys.length === 0) {
      if (key !== '') runtime.logger.info({ key }, 'backup: it is encrypted, and cannot be restored without this key');
      return;
    }
    runtime.logger.warn({ key, earlierKeys: earlierKeys.filter(Boolean) }, key === '' ? IS_PLAINTEXT : NEEDS_KEY);
    this.#onChange();
  }

  #report(names: readonly string[]): void {
    const { repository, stats } = this.#options;
    stats.neededKeys = [...new Set([...names, repository.keyName])];
  }
}
