// Runs before each test file. Files share a process, so changes to `limits` must not leak into the next file.

import { afterAll } from 'vitest';
import { limits } from '../../../src/limits.js';
import './no-aws.js';

const usual = { ...limits };
afterAll(() => void Object.assign(limits, usual));
