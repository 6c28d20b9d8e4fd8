// The way back to a release whose log is a LevelDB, and whose state has a record for each change.

import { RoutingTable } from '../proto/gen/routing.js';
import { ConfigError } from './errors.js';
import { FORMAT_WITH_LEVEL_LOG, identityFileIn, writeFormat } from './identity.js';
import { separateAll } from './mvcc/blocks.js';
import { decodeCommand } from './mvcc/command.js';
import { storedTable } from './mvcc/routing-record.js';
import { CommandKind } from './mvcc/types.js';
import { EntryType, type LogReader } from './raft/types.js';
import { keyFileIn } from './runtime/encryption/open.js';
import type { Runtime } from './runtime/ports.js';
import { giveBack } from './storage/earlier-log.js';
import { openStores } from './storage/stores.js';

const READ_BYTES = 1024 * 1024;

/** The state is written some time after the log: whether keys begin to move by an entry that it lacks. */
function beginsMove(log: LogReader, appliedIndex: number): boolean {
  for (let index = Math.max(log.firstIndex, appliedIndex + 1); index <= log.lastIndex; ) {
    for (const { type, data } of log.entries(index, log.lastIndex + 1, READ_BYTES)) {
      index++;
      if (type !== EntryType.normal || data.length === 0) continue;
      const { kind, payload } = decodeCommand(data);
      if (kind === CommandKind.route && RoutingTable.decode(payload).hasMoved) return true;
    }
  }
  return false;
}

/**
 * Writes the data of a member that does not run as such releases have it. Until it is over they refuse the data directory,
 * and this one goes on from it, whenever it is interrupted. Rejects with ConfigError or CorruptionError.
 */
export async function writeEarlierFormat(dataDir: string, runtime: Runtime): Promise<void> {
  if (!(await runtime.disk.exists(identityFileIn(dataDir)))) {
    throw new ConfigError(`${dataDir} is not the data directory of a member`);
  }
  if (await runtime.disk.exists(keyFileIn(dataDir))) {
    throw new ConfigError(
      `${dataDir} is encrypted: decrypt it first, by a start with --encryption-off beside the key, until the log says that it is done`,
    );
  }
  const folder = `${dataDir}/member`;
  const { log, state } = await openStores(folder, runtime, () => writeFormat(dataDir, runtime));
  try {
    const groups = await Promise.all([...log.groups].map((group) => state.openGroup(group)));
    const logs = await log.openAll();
    if (
      groups.some((group, i) => storedTable(group).hasMoved || beginsMove(logs[i] as LogReader, group.appliedIndex))
    ) {
      throw new ConfigError(
        `keys have moved between the partitions of ${dataDir}, by a split, a merge or a routing rule: earlier releases would misread them, so this member can only go on with this release or a later one`,
      );
    }
    for (const group of groups) await separateAll(group);
    await giveBack(runtime.disk, `${folder}/log`, log, logs);
  } finally {
    await log.close().finally(() => state.close());
  }
  await writeFormat(dataDir, runtime, FORMAT_WITH_LEVEL_LOG);
}
