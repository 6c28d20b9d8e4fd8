import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { Codec, type Schema } from './codec.js';
import { storedBytes } from './decoded.js';
import { storedForm } from './stored-form.js';

/** What a put stores, and whether it warns. `earlier` is the stored value that it updates. */
async function put(schema: Schema<unknown, unknown>, value: unknown, earlier?: unknown): Promise<[unknown, boolean]> {
  const codec = new Codec('a/', schema);
  const warnings: string[] = [];
  const validate = (text: string) => codec.decode('1', text);
  const stored = await storedForm(JSON.stringify(value), JSON.stringify(earlier), validate, (one) =>
    warnings.push(one),
  );
  return [JSON.parse(storedBytes(stored).toString()), warnings.length > 0];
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
    ['the input of private fields', z.number().transform((euros) => new Money(euros)), 2, 2],
    ['the input of another type', z.object({ n: z.string().transform(Number), tier }), { n: '7' }, { n: '7', tier: 3 }],
    ['the input if the output makes the schema throw', z.string().transform((s) => JSON.parse(s)), '"a"', '"a"'],
    [
      'the input of a renamed field',
      z.strictObject({ a: z.number() }).transform(({ a }) => ({ b: a })),
      { a: 1 },
      { a: 1 },
    ],
  ])('stores %s without a warning', async (_, schema, value, expected) => {
    expect(await put(schema, value)).toEqual([expected, false]);
  });

  it.each<[string, Schema<unknown, unknown>, unknown, unknown]>([
    ['a transformation that applies again', z.object({ fare: cents, tier }), { fare: 2 }, { fare: 2, tier: 3 }],
    ['a default that JSON cannot hold', z.object({ at: z.date().default(epoch) }), {}, {}],
  ])('warns of %s', async (_, schema, value, expected) => {
    expect(await put(schema, value)).toEqual([expected, true]);
  });

  it.each<[string, Schema<unknown, unknown>, unknown, unknown]>([
    ['items', z.array(cents), [1, 2], [100, 200]],
    ['a value that a limit would hide', cents.transform((n) => Math.min(n, 900)), 5, 500],
    ['a transformed default', cents.prefault(5), undefined, 500],
  ])('restores %s in an update of another field', async (_, fare, stored, read) => {
    const schema = z.object({ fare: fare as z.ZodType, name: z.string().trim() });
    const result = await put(schema, { fare: read, name: ' b ' }, { fare: stored, name: 'a' });
    expect(result).toEqual([{ fare: stored, name: ' b ' }, true]);
  });

  it.each<[string, unknown, unknown]>([
    ['converts each item back', { fares: [1, 100], stops: 0 }, { fares: [1, 100], stops: 1 }],
    ['swaps items', { fares: [1, 100], stops: 0 }, { fares: [100, 1], stops: 1 }],
    ['removes an item', { fares: [1, 100], stops: 0 }, { fares: [100], stops: 1 }],
    ['converts another field back', { fares: [1], tip: 2, stops: 0 }, { fares: [100], tip: 2, stops: 1 }],
    ['changes nothing else', { fares: [1], stops: 0 }, { fares: [100], stops: 0 }],
  ])('stores 100 euros after a read of 100 cents, if the program %s', async (_, earlier, value) => {
    const schema = z.object({ fares: z.array(cents), tip: cents.optional(), stops: z.number() });
    expect(await put(schema, value, earlier)).toEqual([value, true]);
  });

  it('restores no field whose output depends on one that has changed', async () => {
    const schema = z
      .object({ fare: z.number(), rate: z.number() })
      .transform(({ fare, rate }) => ({ fare: fare * rate, rate }));
    expect(await put(schema, { fare: 100, rate: 2 }, { fare: 1, rate: 100 })).toEqual([{ fare: 100, rate: 2 }, true]);
  });

  it('does not take one item for another if the schema sorts them', async () => {
    const fares = z.array(cents).transform((all) => all.toSorted((a, b) => a - b));
    const value = { fares: [100, 200], tier: 1 };
    expect(await put(z.object({ fares, tier }), value, { fares: [2, 1] })).toEqual([{ ...value, fares: [2, 1] }, true]);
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
