// The procedures of the guides on each shape of cluster: `npm run suite -- procedures/shapes -t "large shape"`.

import { onShape } from './shapes/on-shape.js';
import { OPERATING, rollingUpgrade } from './shapes/operating.js';
import { PARTITIONS, tooManyReplicas } from './shapes/partitions.js';
import { peerTls, SECURITY } from './shapes/security.js';
import { LARGE, SMALL } from './shapes/shape.js';

const COMMON = [...OPERATING, ...SECURITY, ...PARTITIONS];

onShape(SMALL, [...COMMON, peerTls, rollingUpgrade]);
onShape(LARGE, [...COMMON, tooManyReplicas, peerTls, rollingUpgrade]);
