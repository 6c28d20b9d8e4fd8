import { defineConfig } from 'vitest/config';

export default defineConfig({
  test: {
    include: ['test/procedures/*.suite.ts'],
    // Scenarios mostly wait. Every command in them has its own deadline, so this one only ends a hang.
    maxConcurrency: 6,
    testTimeout: 900_000,
  },
});
