// Connects KV.RangeStream to its call: backpressure, cancellation and the memory budget.

import type { RangeRequest, RangeStreamResponseInit } from '../../../proto/gen/rpc.js';
import { errors } from '../../errors.js';
import type { NodeServices } from '../../kv/node-services.js';
import { checkRangeStream, streamRange } from '../../kv/range-stream.js';
import type { Encoded } from '../../kv/responses.js';
import type { CallContext, ServerStreamHandler } from '../../rpc/handlers.js';
import { DelegatingContext } from '../passed-context.js';
import { pacedSend } from '../streams.js';

/** The context of one page. Its memory, and its cancel callbacks, which refer to the page, end before the call does. */
class PageContext extends DelegatingContext implements CallContext {
  readonly #memory = this.context.memory?.fork();
  readonly #cancels: ((byCaller: boolean) => void)[] = [];
  #cancelledByCaller: boolean | undefined;

  override get memory(): CallContext['memory'] {
    return this.#memory;
  }

  get isCancelled(): boolean {
    return this.#cancelledByCaller !== undefined;
  }

  onCancel(fn: (byCaller: boolean) => void): void {
    if (this.#cancelledByCaller === undefined) this.#cancels.push(fn);
    else fn(this.#cancelledByCaller);
  }

  cancel(byCaller: boolean): void {
    this.#cancelledByCaller = byCaller;
    this.#memory?.close();
    for (const fn of this.#cancels.splice(0)) fn(byCaller);
  }
}

/** `range` is the handler of KV.Range. */
export const serveRangeStream =
  (
    { config }: Pick<NodeServices, 'config'>,
    range: (request: RangeRequest, context: CallContext) => Encoded,
  ): ServerStreamHandler<RangeRequest, RangeStreamResponseInit> =>
  (request, out, context) => {
    checkRangeStream(request);
    let page = new PageContext(context);
    context.onCancel((byCaller) => page.cancel(byCaller));
    const endPage = (): void => {
      if (page.isCancelled) throw errors.contextCanceled();
      page.memory?.close();
      page = new PageContext(context);
    };
    const read = (one: RangeRequest): Encoded => range(one, page);
    streamRange(request, { read, send: pacedSend(out, context), endPage, chunkBytes: config.maxRequestBytes })
      .then(
        () => out.end(),
        (error: unknown) => out.fail(error),
      )
      .finally(() => page.memory?.close());
  };
