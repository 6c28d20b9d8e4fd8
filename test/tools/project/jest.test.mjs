import { CHECKS } from './checks.mjs';

for (const [name, check] of Object.entries(CHECKS)) test(name, check);
