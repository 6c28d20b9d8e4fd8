import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { Codec, type Schema } from './codec.js';

/** What a put stores. */
async function put(schema: Schema<unknown, unknown>, value: unknown): Promise<unknown> {
  const codec = new Codec('a/', schema);
  const { decoded } = codec.encode('1', value);
  return JSON.parse(codec.storedBytes(await decoded).toString());
}

class Money {
  readonly #cents: number;
  constructor(euros: number) {
    this.#cents = euros * 100;
  }
  toJSON(): number {
    return this.#cents;
  }
}

const cents = z.number().transform((euros) => euros * 100);
const tier = z.number().default(3);
const EPOCH = new Date(0).toISOString();
const epoch = (): Date => new Date(0);

describe('a put', () => {
  it.each<[string, Schema<unknown, unknown>, unknown, unknown]>([
    ['defaults at any depth', z.array(z.object({ tier })), [{}, { tier: 1 }], [{ tier: 3 }, { tier: 1 }]],
    ['an output that validates to itself', z.string().trim(), ' a ', 'a'],
    ['null as an output', z.string().nullable().catch(null), 7, null],
    ['the fields that the schema strips', z.object({ tier }), { note: 'a' }, { note: 'a', tier: 3 }],
    ['a Date as a default', z.object({ at: z.coerce.date().default(epoch) }), {}, { at: EPOCH }],
    ['the input of a Date', z.object({ at: z.coerce.date(), tier }), { at: 0 }, { at: 0, tier: 3 }],
    ['the input of NaN', z.object({ n: z.string().transform(Number), tier }), { n: 'x' }, { n: 'x', tier: 3 }],
    ['the input of undefined', z.null().transform(() => undefined), null, null],
    ['the input of a bigint', z.object({ n: z.coerce.bigint(), tier }), { n: '7' }, { n: '7', tier: 3 }],
    [
      'the input of a Map',
      z
        .object({})
        .loose()
        .transform((all) => new Map(Object.entries(all))),
      { a: 1 },
      { a: 1 },
    ],
    ['the input of a URL', z.string().transform((text) => new URL(text)), 'http://a', 'http://a'],
    ['the input of another type', z.object({ n: z.string().transform(Number), tier }), { n: '7' }, { n: '7', tier: 3 }],
    ['the input if the output makes the schema throw', z.string().transform((s) => JSON.parse(s)), '"a"', '"a"'],
    [
      'the input of a renamed field beside a Date',
      z.strictObject({ a: z.number(), at: z.coerce.date() }).transform(({ a, at }) => ({ b: a, at })),
      { a: 1, at: EPOCH },
      { a: 1, at: EPOCH },
    ],
    [
      'the input of a renamed field',
      z.strictObject({ a: z.number() }).transform(({ a }) => ({ b: a })),
      { a: 1 },
      { a: 1 },
    ],
  ])('stores %s', async (_, schema, value, expected) => {
    expect(await put(schema, value)).toEqual(expected);
  });

  it.each<[string, Schema<unknown, unknown>, unknown]>([
    ['a field', z.object({ fare: cents, tier }), { fare: 2 }],
    ['items with stripped fields', z.array(z.object({ fare: cents })), [{ fare: 2, note: 'a' }]],
    [
      'a field beside one that it parses',
      z.object({ fare: cents, n: z.string().transform(Number) }),
      { fare: 2, n: '7' },
    ],
    ['a field beside a bigint', z.object({ fare: cents, n: z.coerce.bigint() }), { fare: 2, n: '7' }],
    ['private fields', z.number().transform((euros) => new Money(euros)), 2],
    ['a default', z.object({ fare: cents.prefault(5) }), {}],
    ['a name', z.object({ a: z.number().optional() }).transform(({ a }) => ({ b: a ?? 0 })), { a: 1 }],
  ])('refuses a schema that would convert %s again', async (_, schema, value) => {
    await expect(put(schema, value)).rejects.toThrow('transform the value before the put');
  });

  let serial = 0n;
  it.each<[string, Schema<unknown, unknown>]>([
    ['a Date', z.object({ at: z.date().default(epoch), tier })],
    ['a generated bigint', z.object({ n: z.bigint().default(() => ++serial) })],
  ])('refuses %s as a default that the schema cannot read from JSON', async (_, schema) => {
    await expect(put(schema, {})).rejects.toThrow('z.coerce.date()');
  });

  it('is not needed to read a value of such a schema', () => {
    expect(new Codec('a/', z.object({ fare: cents })).decodeNow('1', '{"fare":2}')).toEqual({ value: { fare: 200 } });
  });
});

it("names the key if a transformation of a cell's state throws, for which zod returns a promise", () => {
  const codec = new Codec(
    'a/',
    z.string().transform((text) => JSON.parse(text)),
  );
  expect(codec.decodeNow('1', '"{"').error).toMatchObject({ name: 'InvalidValueError', key: 'a/1', id: '1' });
  expect(Buffer.from(codec.encodeNow('1', '"a"')).toString()).toBe(JSON.stringify('"a"'));
});
