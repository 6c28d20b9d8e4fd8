// The compiler that API Extractor uses. TypeScript 7, which builds the project, has no stable programming interface.
import { createRequire } from 'node:module';

const require = createRequire(import.meta.url);

export const ts = createRequire(require.resolve('@microsoft/api-extractor'))('typescript');
