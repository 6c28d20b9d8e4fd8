import { expect, it, vi } from 'vitest';
import { MaintenanceService } from '../../../../proto/gen/rpc.js';
import { Code, errors, RpcError } from '../../../../src/errors.js';
import type { Context } from '../../context.js';
import { health } from './endpoint.js';

it.each([
  [new RpcError(Code.deadlineExceeded, 'late'), false],
  [errors.noLeader(), false],
  [errors.permissionDenied(), true],
  [errors.userEmpty(), true],
])('an endpoint whose alarms fail with "%s" is healthy: %s', async (error, healthy) => {
  const endpointHealth = vi.fn();
  const unary = async (method: unknown) => (method === MaintenanceService.alarm ? Promise.reject(error) : {});
  const context = {
    options: () => ({ cluster: false }),
    endpoints: async () => ['a:1'],
    connection: async () => ({ unary }),
    printer: async () => ({ endpointHealth }),
  };
  const exit = await health(context as unknown as Context, []).catch((failure) => failure.exit);
  expect([exit, endpointHealth.mock.calls[0]?.[0][0].healthy]).toEqual([healthy ? undefined : 1, healthy]);
});
