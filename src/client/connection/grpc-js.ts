// The only module of the library that imports grpc-js. The imports must stay in this order.

import { removeGlobalRequire } from './global-require.js';

export * as grpc from '@grpc/grpc-js';

removeGlobalRequire();
