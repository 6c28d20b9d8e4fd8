// Runs before each test file. Files share a process, so changes to `limits` must not leak into the next file.

import { relative, sep } from 'node:path';
import { afterAll, expect, vi } from 'vitest';
import { limits } from '../../../src/limits.js';
import './no-aws.js';
import { ROOT } from './paths.js';

/** The folders of test/ whose tests wait for real processes. They keep the shorter limits of vitest.config.ts. */
const REAL_TIME = /^test\/(?!sim\/|smoke\/|docs\/faults\/|architecture)/;
/** The other tests must pass however busy the machine is, so their limit only ends a hang. */
const HANG_MS = 600_000;

const file = relative(ROOT, expect.getState().testPath ?? '').replaceAll(sep, '/');
if (!REAL_TIME.test(file)) vi.setConfig({ testTimeout: HANG_MS, hookTimeout: HANG_MS });

const usual = { ...limits };
afterAll(() => void Object.assign(limits, usual));
