import type { Client } from '../../src/client/index.js';
import { checkElection } from '../checkers/election.js';
import { observed, operate } from './operate.js';
import { assertAllFree, learnsOfLossesInTime, Place, takeTurn } from './turns.js';
import type { Worker, Workload } from './types.js';

const WORKERS = 5;
/** Number of workers that query the leader instead of campaigning. */
const QUERYING = 1;
const ELECTIONS = ['e0', 'e1'];
const OBSERVERS = 2;
const OBSERVING = 20_000;

const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString();

export const election: Workload = {
  name: 'election',
  what: 'candidates campaign, lead and resign while others observe: leaders follow each other in order',
  create(world) {
    const places = Array.from({ length: WORKERS }, (_, i) => new Place(world, `c${i}`));
    const end = new AbortController();
    let campaigns = 0;

    /** Observes an election until the run ends, retrying after any error. */
    const observe = async (observer: number, name: string, client: Client): Promise<void> => {
      const { signal } = end;
      while (!signal.aborted) {
        try {
          for await (const { kv, header } of client.election.observations(name, { signal })) {
            const [candidate, token, revision] = [text(kv.value), kv.createRevision, header?.revision ?? 0];
            const value = { election: name, observer, candidate, token, revision };
            observed(world, OBSERVING + observer, 'observe', value);
          }
        } catch {
          await world.sleep(100);
        }
      }
    };

    const queryLeader = async (worker: Worker, name: string): Promise<void> => {
      const { client } = places[worker.number] as Place;
      await operate(world, worker, 'leader', { election: name }, 'read', async () => {
        const { header, kvs } = await client.kv.prefix(`${name}/`, { sortBy: 'CREATE', order: 'ascend', limit: 1 });
        const [found] = kvs;
        const candidate = found === undefined ? null : text(found.value);
        return { election: name, candidate, token: found?.createRevision ?? null, revision: header?.revision ?? 0 };
      });
    };

    return {
      workers: WORKERS,
      async prepare() {
        for (let i = 0; i < OBSERVERS; i++)
          void observe(i, ELECTIONS[i % ELECTIONS.length] as string, world.client(`c${i}`));
      },
      async step(worker) {
        const name = ELECTIONS[world.random.below(ELECTIONS.length)] as string;
        if (worker.number < QUERYING) return queryLeader(worker, name);
        const place = places[worker.number] as Place;
        const session = await place.session();
        if (session === undefined) return;
        const candidate = `p${worker.number}-${++campaigns}`;
        await takeTurn(world, worker, {
          functions: ['campaign', 'resign'],
          of: { election: name },
          asked: { candidate },
          had: { candidate },
          take: (timeoutMs) => place.client.election.campaign(name, candidate, session, { timeoutMs }),
          work: () => world.machineSleep(place.machine, 20 + world.random.below(200)),
          giveUp: (leadership) => leadership.resign(),
        });
      },
      async finish() {
        end.abort();
        await assertAllFree(world, ELECTIONS, async (client, name, session, timeoutMs) => {
          const leadership = await client.election.campaign(name, 'late', session, { timeoutMs });
          return () => leadership.resign();
        });
        for (const place of places) place.abandon();
      },
      check(history) {
        const exclusions = learnsOfLossesInTime(world) ? [false, true] : [false];
        return exclusions.map((exclusion) => checkElection({ exclusion })(history));
      },
    };
  },
};
