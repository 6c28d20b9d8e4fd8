// The mistakes of a deploy: an older program updates the values of a newer one, and a collection moves to the other place of a cell.

import { Code, InvalidValueError, RpcError, type Schema, typed } from '../../../../src/client/index.js';
import type { Scene } from '../scene.js';
import { fieldOf } from './calls.js';
import { UNSTABLE, VERSION_FIELDS, VERSIONS } from './schemas.js';

const PUTS = 12;
const PLACES = ['state', 'stored'] as const;

/** Puts one value of a collection and of a cell from two versions at once. In the end it has the fields of both, or is untouched. */
async function putFromBothVersions(scene: Scene): Promise<void> {
  const { observer } = scene;
  // The validators of a cell's state must be synchronous.
  const [older, , newer] = VERSIONS as [Schema, Schema, Schema];
  const serviceOf = (items: Schema) =>
    observer.ownership.group('versions').service({
      state: { items },
      methods: { put: (context, value: unknown) => context.items.put('a', value) },
    });
  await using _worker = await serviceOf(older).serve();
  const { prefix } = serviceOf(newer).collections('north').items;
  const value = { content: 'content' };
  await observer.collection(prefix, newer).put('a', value);
  await scene.overlapping(PUTS, async () => {
    const items = observer.collection(prefix, scene.pick(VERSIONS.slice(0, 2)));
    await scene.pick<() => Promise<unknown>>([
      () => items.put('a', value),
      async () => items.put('a', JSON.parse(JSON.stringify(await items.get('a')))),
      () => observer.atomically((tx) => items.in(tx).put('a', value)),
      () => serviceOf(older).at('north').put(value),
    ])();
  });
  const refusal = await observer
    .collection(prefix, UNSTABLE)
    .put('a', { content: 'converted' })
    .catch((error: unknown) => error);
  scene.expect(refusal instanceof InvalidValueError, 'a schema that changes its own output was not refused');
  const stored = await observer.kv.getJson(`${prefix}a`);
  const isWhole = VERSION_FIELDS.every((field) => fieldOf(stored, field)) && fieldOf(stored, 'content') === 'content';
  scene.expect(isWhole, `two versions have left the value ${JSON.stringify(stored)}`);
}

/** Sells a seat, moves the seats to the other place, and tries to serve them there and to sell it again. */
async function sellAcrossMove(scene: Scene): Promise<void> {
  const { observer } = scene;
  for (const place of scene.chance(0.5) ? PLACES : PLACES.toReversed()) {
    // The method awaits its read, so it suits both places.
    const collections = { [place]: { seats: typed() } } as { stored: { seats: Schema } };
    const halls = observer.ownership.group('halls').service({
      ...collections,
      methods: {
        async sell({ seats }) {
          if ((await seats.get('A1')) === undefined) seats.put('A1', place);
        },
      },
    });
    await using worker = await halls.serve().catch((error: unknown) => {
      if (error instanceof RpcError && error.code === Code.failedPrecondition) return undefined;
      throw error;
    });
    if (worker !== undefined) await Promise.allSettled([halls.at('main').sell()]);
  }
  const sales = (await observer.kv.prefix('halls/')).kvs.filter(({ key }) => `${Buffer.from(key)}`.endsWith('/A1'));
  scene.expect(sales.length === 1, `a seat was sold ${sales.length} times across a move of its collection`);
}

export async function deployCarelessly(scene: Scene): Promise<void> {
  await putFromBothVersions(scene);
  await sellAcrossMove(scene);
}
