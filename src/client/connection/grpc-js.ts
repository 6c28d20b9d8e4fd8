// The only module of the library that imports grpc-js. global-require.ts must be loaded first.

import './global-require.js';
import * as grpc from '@grpc/grpc-js';
import { removeGlobalRequire } from './global-require.js';

removeGlobalRequire();

// Without a use of the whole namespace, webpack takes some of the exports that grpc-js reads itself for unused, and fails
// with "Self-reference dependency has unused export name".
Object.keys(grpc);

export { grpc };
