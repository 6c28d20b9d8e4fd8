import { op, when } from '../../src/client/index.js';
import { checkRegister } from '../checkers/register.js';
import { NoEffect, operate, textOf, workload } from './operate.js';

const KEYS = 3;

export const register = workload(
  'register',
  'reads, writes, compare-and-swaps and deletions of single keys: linearizable',
  5,
  (world) => {
    const { random } = world;
    let next = 1;
    return {
      async step(worker, { kv }) {
        const name = `r${random.below(KEYS)}`;
        // With several partitions, the extra segment lets a routing rule move each key separately.
        const key = world.partitions > 1 ? `register/${name}/v` : `register/${name}`;
        const dice = random.float();
        if (dice < 0.4) {
          await operate(world, worker, 'read', [name, null], 'read', async () => {
            const found = await kv.get(key);
            return [name, found === undefined ? null : Number(textOf(found.value))];
          });
        } else if (dice < 0.7) {
          const value = next++;
          await operate(world, worker, 'write', [name, value], 'write', async () => {
            await kv.put(key, String(value));
            return [name, value];
          });
        } else if (dice < 0.93) {
          const [old, value] = [Math.max(1, next - 1 - random.below(4)), next++];
          await operate(world, worker, 'cas', [name, [old, value]], 'write', async () => {
            const isOld = when.value(key, '=', String(old));
            const { succeeded } = await kv
              .txn()
              .if(isOld)
              .do(op.put(key, String(value)))
              .commit();
            if (!succeeded) throw new NoEffect('another value');
            return [name, [old, value]];
          });
        } else {
          await operate(world, worker, 'delete', [name, null], 'write', async () => {
            await kv.delete(key);
            return [name, null];
          });
        }
      },
      check: (history) => [checkRegister(history)],
    };
  },
);
