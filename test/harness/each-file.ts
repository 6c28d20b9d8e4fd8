// Runs before each file of tests. Files share a process: limits that one has changed must not reach the next.

import { afterAll } from 'vitest';
import { limits } from '../../src/limits.js';

const usual = { ...limits };
afterAll(() => void Object.assign(limits, usual));
