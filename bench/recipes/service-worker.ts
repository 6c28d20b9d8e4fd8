// A worker process of the benchmark of cell services. Its arguments are the endpoints and the group.

import { Client } from '../../src/client/index.js';
import { dispatchOf } from './service-definition.js';

const [endpoints = '', group = ''] = process.argv.slice(2);
await dispatchOf(new Client({ endpoints: endpoints.split(',') }), group).serve({ name: String(process.pid) });
process.on('disconnect', () => process.exit(0));
process.send?.('ready');
