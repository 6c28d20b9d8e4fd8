import { expect, it } from 'vitest';
import { TestAuthority } from '../../test/support/fakes/certificates.js';
import { config } from '../../test/support/fakes/node.js';
import { openRuntime } from './real-runtime.js';

it("the network of a member knows whether a client's certificate passes for a peer's", async () => {
  using cleanup = new DisposableStack();
  const newAuthority = (): TestAuthority => cleanup.adopt(new TestAuthority(), (each) => each.remove());
  const [peers, other] = [newAuthority(), newAuthority()];
  const files = peers.issue('member');
  const peerTls = { ...files, trustedCaFile: peers.caFile };
  for (const [clientTls, admitsClients] of [
    [{ ...peerTls }, true],
    [{ ...files, trustedCaFile: other.caFile }, false],
    [files, false],
  ] as const) {
    const options = { logLevel: 'fatal', logDestination: 'stderr' } as const;
    const { network } = await openRuntime({ ...config, peerTls, clientTls }, options);
    expect(network.admitsClients).toBe(admitsClients);
  }
});
