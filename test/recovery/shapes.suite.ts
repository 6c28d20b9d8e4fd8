// Recoveries and migrations on each shape of cluster: `npm run suite -- recovery/shapes -t "large shape"`.

import { onShape } from '../procedures/shapes/on-shape.js';
import { LARGE, MEDIUM, SMALL } from '../procedures/shapes/shape.js';
import { noReplicaSurvives, oneReplicaSurvives } from './shapes/lost-partitions.js';
import { MEMBER_RECOVERIES } from './shapes/members.js';
import { MIGRATIONS } from './shapes/migrations.js';
import { RESTORES } from './shapes/restores.js';
import { standbyOfSite } from './shapes/standbys.js';

const COMMON = [...RESTORES, standbyOfSite, ...MEMBER_RECOVERIES, ...MIGRATIONS];

onShape(SMALL, COMMON);
onShape(MEDIUM, [oneReplicaSurvives]);
onShape(LARGE, [...COMMON, oneReplicaSurvives, noReplicaSurvives]);
