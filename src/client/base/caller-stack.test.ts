import { expect, it } from 'vitest';
import { errors } from '../../errors.js';
import { withCallerStack } from './caller-stack.js';

it('gives each caller of a shared error its own stack, and keeps the kind of the error', async () => {
  const shared = Promise.reject(errors.invalidAuthToken());
  async function request(): Promise<void> {
    try {
      await shared;
    } catch (error) {
      throw withCallerStack(error);
    }
  }
  async function firstCaller(): Promise<void> {
    await request();
  }
  async function secondCaller(): Promise<void> {
    await request();
  }
  const failures = await Promise.all([firstCaller(), secondCaller()].map((call) => call.catch((error) => error)));
  expect(failures.map(({ stack }) => stack.match(/\w+(?=Caller\b)/g))).toEqual([['first'], ['second']]);
  expect(failures.every(errors.invalidAuthToken.is)).toBe(true);
});
