import { describe } from 'vitest';
import { objectStoreCompliance } from '../../../test/support/compliance/object-store.js';
import { MemoryStore } from './memory-store.js';

describe('the memory store', () => objectStoreCompliance(() => new MemoryStore()));
