import { defineConfig } from 'vitest/config';

export default defineConfig({
  test: { include: ['test/memory/*.suite.ts'], fileParallelism: false, testTimeout: 120_000 },
});
