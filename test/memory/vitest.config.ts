import { defineConfig } from 'vitest/config';

export default defineConfig({ test: { include: ['test/memory/*.suite.ts'], testTimeout: 120_000 } });
