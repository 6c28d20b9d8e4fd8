// The validators that programs give to collections. They come from a library such as zod, so they make no calls themselves.

import { type Schema, type SchemaResult, typed } from '../../../../src/client/index.js';
import { fieldOf } from './calls.js';

const schemaOf = (validate: Schema['~standard']['validate']): Schema => ({ '~standard': { validate } });

const needsContent = (value: unknown): SchemaResult<unknown> =>
  typeof fieldOf(value, 'content') === 'string'
    ? { value }
    : { issues: [{ message: 'expected a string', path: ['content'] }] };

function throwsWithoutContent(value: unknown): SchemaResult<unknown> {
  if (needsContent(value).issues) throw new Error('the validator has failed');
  return { value };
}

function addsDefault(value: unknown): SchemaResult<unknown> {
  const result = needsContent(value);
  return result.issues ? result : { value: { tier: 1, ...(value as object) } };
}

export const SCHEMAS: readonly Schema[] = [
  typed(),
  typed(),
  ...[needsContent, throwsWithoutContent, addsDefault].flatMap((validate) => [
    schemaOf(validate),
    schemaOf(async (value) => validate(value)),
  ]),
];
