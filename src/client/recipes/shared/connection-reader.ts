// Reads the status of recipes over a connection.

import { Code, RpcError } from '../../../errors.js';
import { Times } from '../../admin/time.js';
import { wallMs } from '../../base/environment.js';
import type { Connection } from '../../connection/connection.js';
import type { CallOptions } from '../../connection/options.js';
import { Kv } from '../../kv/kv.js';
import type { Reader } from './reader.js';
import { entriesUnder } from './space.js';

export function readerOf(connection: Connection, options: CallOptions): Reader {
  const kv = new Kv(connection);
  return {
    async read(ranges) {
      const txn = kv.txn().do(...ranges.map((requestRange) => ({ requestRange })));
      const { responses } = await txn.commit(options);
      return responses.map(({ responseRange }) => responseRange ?? { kvs: [], count: 0, more: false });
    },
    scan: (prefix) => entriesUnder(kv, prefix, options),
    async timeOf(revision) {
      try {
        const time = await new Times(connection).of(revision, options);
        return time && time.latestMs + (connection.environment.testLink?.time.skippedMsBefore(revision) ?? 0);
      } catch (error) {
        if (error instanceof RpcError && error.code === Code.unimplemented) return undefined;
        throw error;
      }
    },
    wallMs: () => wallMs(connection.environment),
  };
}
