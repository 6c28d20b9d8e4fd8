// The agent's connection. Like a region of the library, it follows promotions and switchovers between two clusters.

import { ServerService } from '../../../../proto/gen/hexkeep.js';
import { EndpointsConnection } from '../../../../src/client/connection/connection.js';
import { parseEndpoint } from '../../../../src/client/connection/endpoints.js';
import type { ConnectionOptions } from '../../../../src/client/connection/options.js';
import { type ClosableConnection, detectingRestores } from '../../../../src/client/connection/restore-detection.js';
import { mayLead } from '../../../../src/client/regions/cluster-choice.js';
import { FailoverConnection } from '../../../../src/client/regions/failover.js';
import { Region } from '../../../../src/client/regions/regional-client.js';
import { Code, type RpcError } from '../../../../src/errors.js';
import { errorText } from '../../connection/rpc-error.js';
import type { Context } from '../../context.js';
import { refuse } from '../../exit.js';
import { warn } from '../../text.js';
import { credentialsFromFile, type SecretFiles, withRenewal } from './secrets.js';

interface Options extends SecretFiles {
  readonly standbyEndpoints: readonly string[];
}

const REGION = 'local';

export class AgentConnection {
  readonly client: Region;
  /** Called when the connection has moved to the other cluster. `isForced`: that may lack the latest writes. */
  onMove: (isForced: boolean) => void = () => {};
  readonly #context: Context;
  readonly #settings: ConnectionOptions;
  readonly #standby: readonly string[];
  readonly #failover: FailoverConnection;
  readonly #connection: ClosableConnection;
  readonly #closing = new AbortController();

  private constructor(context: Context, settings: ConnectionOptions, standby: readonly string[]) {
    const addressOf = (endpoint: string): string => parseEndpoint(endpoint).address;
    const shared = standby.find((one) => settings.endpoints.map(addressOf).includes(addressOf(one)));
    if (shared !== undefined) refuse(`${shared} is in both --endpoints and --standby-endpoints`);
    this.#context = context;
    this.#settings = settings;
    this.#standby = standby;
    const options = { ...settings, prefixes: [], ...(this.hasStandby && { standby }) };
    this.#failover = new FailoverConnection(REGION, options, { onMove: (isForced) => this.onMove(isForced) });
    this.#connection = detectingRestores(this.#failover, settings);
    this.client = new Region(REGION, this.#connection, this.#failover);
  }

  /** It is closed with the context. Throws ExitError. */
  static open(context: Context): Promise<AgentConnection> {
    const options = context.options<Options>();
    const credentials = credentialsFromFile(context.global, options);
    // Otherwise the context would ask for the user's password.
    const flags = credentials === undefined ? context : context.forCluster({ user: '' });
    // The context knows neither of these, and would drop TLS settings that its own endpoints do not need.
    if (credentials !== undefined || options.standbyEndpoints.length > 0) flags.forbidPlaintext();
    return flags.open(({ tls, ...settings }) => {
      const secrets = { ...(credentials && { credentials }), ...(tls && { tls: withRenewal(tls, context.global) }) };
      return new AgentConnection(context, { ...settings, ...secrets }, options.standbyEndpoints);
    });
  }

  get hasStandby(): boolean {
    return this.#standby.length > 0;
  }

  /** The endpoints of the cluster in use. Each has a scheme, which says whether it needs TLS. */
  get urls(): string[] {
    const { endpoints, tls } = this.#settings;
    return (this.client.hasFailedOver ? this.#standby : endpoints).map((endpoint) => {
      const { address, tls: used } = parseEndpoint(endpoint, tls);
      return address.startsWith('unix:') ? endpoint : `${used === undefined ? 'http' : 'https'}://${address}`;
    });
  }

  /** Resolves when `urls` accounts for a promotion that happened before the agent started. */
  async locate(): Promise<void> {
    if (!this.hasStandby) return;
    void this.#checkStandby();
    await this.#failover.locate();
  }

  /** A wrong address would otherwise be noticed only when the standby is needed. */
  async #checkStandby(): Promise<void> {
    const standby = new EndpointsConnection({ ...this.#settings, endpoints: this.#standby });
    const { signal } = this.#closing;
    const problem = await standby.unary(ServerService.describe, {}, 'read', { signal }).then(
      (described) => (described.isStandby || mayLead(described) ? undefined : 'this cluster is not a standby'),
      (error: RpcError) =>
        error.code === Code.unimplemented
          ? 'this is not the client port of a standby'
          : this.#context.reasonAt(this.#standby[0] as string, error).catch(() => errorText(error)),
    );
    standby.close();
    if (problem !== undefined && !signal.aborted) warn(`--standby-endpoints: ${problem}`);
  }

  close(): void {
    this.#closing.abort();
    this.client.close();
    this.#connection.close();
  }
}
