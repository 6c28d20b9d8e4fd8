import { checkPast } from '../checkers/past.js';
import { operate, textOf, workload } from './operate.js';

const KEYS = 12;
const PREFIX = 'past-';
/** Maximum age of a read in revisions; roughly the history that compactions keep. */
const BACK_MAX = 50;

export const past = workload(
  'past',
  'reads of many keys at revisions that are about to be compacted: they are complete or rejected',
  5,
  (world) => {
    /** The highest acknowledged revision. */
    let newest = 0;
    return {
      step(worker, { kv }) {
        if (newest === 0 || world.random.float() < 0.5) {
          const key = `k${world.random.below(KEYS)}`;
          return operate(world, worker, 'write', { key }, 'write', async () => {
            const { revision } = await kv.put(`${PREFIX}${key}/x`, '');
            newest = Math.max(newest, revision);
            return { key, revision };
          });
        }
        const at = Math.max(1, newest - world.random.below(BACK_MAX));
        return operate(world, worker, 'read', { at }, 'read', async () => {
          const { kvs } = await kv.prefix(PREFIX, { revision: at });
          const shown = kvs.map(({ key, modRevision }) => [
            textOf(key).slice(PREFIX.length, -'/x'.length),
            modRevision,
          ]);
          return { at, shown: Object.fromEntries(shown) };
        });
      },
      check: (history) => [checkPast(history)],
    };
  },
);
