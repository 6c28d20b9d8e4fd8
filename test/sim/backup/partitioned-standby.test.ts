import { it } from 'vitest';
import { followRandomSource } from './partitioned-standby-scene.js';

it.each([2])('is an exact copy while its source splits and merges (seed %i)', followRandomSource, 120_000);
