// A cache or a lagging replica may let a request go on, but may not refuse it (docs/design/partitions.md).

/**
 * Thrown by the checks of a unary request, in place of a refusal that may be outdated. The interceptor awaits
 * `confirm` and checks the request again. It is no Error, because it needs no stack and never reaches a client.
 */
export class Unconfirmed {
  /** Must leave a record for the next check, so that the same doubt does not arise again. */
  readonly confirm: () => Promise<void>;

  constructor(confirm: () => Promise<void>) {
    this.confirm = confirm;
  }
}
