// The vitest configuration of a suite that runs its files one at a time.

import { defineConfig, type ViteUserConfig } from 'vitest/config';

/** Every step of a suite has its own deadline; this one only ends a hang. */
const HANG_MS = 900_000;

/** `folder` is the suite's folder in test/. */
export const suiteConfig = (folder: string): ViteUserConfig =>
  defineConfig({
    test: {
      include: [`test/${folder}/*.suite.ts`],
      setupFiles: ['test/support/harness/no-aws.ts'],
      maxWorkers: 1,
      testTimeout: HANG_MS,
      hookTimeout: HANG_MS,
    },
  });
