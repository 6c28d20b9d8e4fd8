import { it } from 'vitest';
import { seeds } from '../../support/seeds.js';
import { followRandomSource } from './partitioned-standby-scene.js';

it.each(seeds([2]))('is an exact copy while its source splits and merges (seed %i)', followRandomSource);
