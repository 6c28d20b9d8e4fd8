// Dependencies shared by the handlers in services/.

import type { NodeServices } from '../kv/node-services.js';
import { Reads } from '../kv/reads.js';
import { ResponseEncoder } from '../kv/responses.js';
import { Writes } from '../kv/writes.js';
import type { Audit } from './audit/audit.js';
import type { DiagnosticsSource } from './diagnostics-source.js';
import { Health } from './health.js';
import { Interceptor } from './interceptor.js';
import { Serving } from './serving.js';
import type { UsageReports } from './usage-reports.js';

export interface Api {
  readonly services: NodeServices;
  readonly interceptor: Interceptor;
  readonly health: Health;
  readonly serving: Serving;
  readonly answers: ResponseEncoder;
  readonly reads: Reads;
  readonly writes: Writes;
  readonly diagnostics?: DiagnosticsSource | undefined;
  readonly usage?: UsageReports | undefined;
}

export function createApi(services: NodeServices, audit?: Audit, health = new Health(services)): Api {
  const answers = new ResponseEncoder(services);
  const reads = new Reads(services, answers);
  const writes = new Writes(services, answers, reads);
  const serving = new Serving(services, health);
  return { services, interceptor: new Interceptor(services, serving, audit), health, serving, answers, reads, writes };
}
