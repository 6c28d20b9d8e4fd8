import { KV } from 'hexkeep-client/grpc';
import { run } from './program.mjs';

run().then((lines) => console.log(`${typeof KV}\n${lines}`));
