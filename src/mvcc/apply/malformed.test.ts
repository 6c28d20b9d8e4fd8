import { expect, it } from 'vitest';
import { mangled } from '../../../jepsen-lite/runtime/mangled.js';
import { SimRandom } from '../../../jepsen-lite/runtime/random.js';
import { MemoryState } from '../../../test/support/fakes/memory-state.js';
import { RandomCommands } from '../../../test/support/fakes/random-commands.js';
import { seeds } from '../../../test/support/seeds.js';
import { errors } from '../../errors.js';
import { EntryType } from '../../raft/raft-types.js';
import { encodeCommand, stamp, takesRevision } from '../format/command.js';
import { openMvcc } from '../state-machine.js';
import { CommandKind } from '../state-machine-types.js';
import { isMalformed } from './malformed.js';

/** A member must stop at a cluster version that it does not support. */
const KINDS = Object.values(CommandKind).filter((kind) => kind !== CommandKind.raiseClusterVersion);

it.each(seeds(10))('a replica survives mangled commands (seed %i)', async (seed) => {
  const random = new SimRandom(seed);
  const sequenced = seed % 2 === 0;
  const store = await openMvcc({ self: 1n, state: new MemoryState(), quotaBytes: 0, sequenced });
  const commands = new RandomCommands(random, store);
  let rejected = 0;
  store.onApplied((_, { error }) => void (errors.malformedPeerCommand.is(error) && rejected++));
  for (let index = 1; index <= 300; index++) {
    let { kind, payload } = sequenced ? commands.nextOfPartition() : commands.next();
    expect(isMalformed({ kind, payload })).toBe(false);
    if (random.below(2) === 0) payload = mangled(payload, random);
    else if (random.below(3) === 0) kind = KINDS[random.below(KINDS.length)] ?? kind;
    const command = encodeCommand(kind, 1n, index, payload);
    const data = sequenced && takesRevision(command) ? stamp(command, store.revision + 10) : command;
    await store.apply([{ term: 1, index, type: EntryType.normal, data }]);
  }
  expect(rejected).toBeGreaterThan(0);
});
