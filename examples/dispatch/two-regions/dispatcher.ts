// A dispatcher process of one region. Its arguments are its name and the region's layout file. It uses only the local cluster.

import { jsonOf } from '../../../src/client/index.js';
import { retried } from '../waiting.js';
import { connect } from './access.js';
import { FARE } from './keys.js';
import { dispatchOf } from './service.js';

// Exits when the parent is gone, because nothing else would stop this process.
process.on('disconnect', () => process.exit(0));
if (!process.connected) process.exit(0);

const [name = '', layoutFile = ''] = process.argv.slice(2);
const { local } = connect(layoutFile, process.env['DISPATCH_PASSWORD'] ?? '');
const config = await retried('reading the fare', () => local.cache(FARE));
const dispatch = dispatchOf(local, () => jsonOf<number>(config.get(FARE)?.value as Uint8Array));
await retried('joining the group', () => dispatch.serve({ name }));
process.send?.('joined');
