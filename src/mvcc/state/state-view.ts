// A point-in-time view of a group's state on disk, with its history.

import type { StateGeneration, StateSnapshot } from '../../storage/storage-types.js';
import type { History, HistoryReader } from '../history/history-types.js';
import { PendingDeletions } from './pending-deletions.js';

export interface StateView extends StateSnapshot {
  readonly history: HistoryReader;
  /** The mass deletions that the view has only in part. Its history lacks some of their changes. */
  readonly deletions: PendingDeletions;
}

/** No flush may be in flight. The caller must close the view. */
export function openView(disk: StateGeneration, from: History, deletions = new PendingDeletions()): StateView {
  const snapshot = disk.snapshot();
  const history = from.open(snapshot);
  const close = (): Promise<void> => {
    history.close();
    return snapshot.close();
  };
  return { ...snapshot, history, deletions, close };
}
