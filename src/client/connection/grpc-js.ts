// The only module of the library that imports grpc-js. global-require.ts must be loaded first.

import './global-require.js';
import * as grpc from '@grpc/grpc-js';
import { removeGlobalRequire } from './global-require.js';

removeGlobalRequire();

export { grpc };
