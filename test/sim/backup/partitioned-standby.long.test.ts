import { it } from 'vitest';
import { followRandomSource } from './partitioned-standby-scene.js';

const SEEDS = Array.from({ length: 12 }, (_, i) => 3 + i);

it.each(SEEDS)('is an exact copy while its source splits and merges (seed %i)', followRandomSource, 120_000);
