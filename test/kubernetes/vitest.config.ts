import { defineConfig } from 'vitest/config';

export default defineConfig({
  test: {
    include: ['test/kubernetes/*.suite.ts'],
    maxWorkers: 1,
    // Every step has its own deadline; these only end a hang.
    testTimeout: 900_000,
    hookTimeout: 900_000,
  },
});
