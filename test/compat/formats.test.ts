// Needs: etcd, etcdctl

import { formatSteps } from './etcdctl-formats.js';
import { compareSessions } from './session.js';

compareSessions('etcdctl: output formats', formatSteps, { size: 1 });
