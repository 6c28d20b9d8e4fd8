// A way is one step of a run: a fault, a procedure of the guides, or both.

import { outage } from '../../sim/large-shape.js';
import type { Scene } from '../library/scene.js';
import type { Site } from './site.js';

export interface Way {
  readonly name: string;
  /** `nothing`: no write is lost. `nothing, unnoticed`: nor does one fail. `tokens`: they are issued again too. */
  readonly loses: 'nothing' | 'nothing, unnoticed' | 'writes' | 'tokens';
  /** It does not change the cluster that is in use. */
  readonly isElsewhere?: boolean;
  /** The cluster that is not in charge may then serve, and seem to be the primary to a client that reaches only it. */
  readonly mayMislead?: boolean;
  /** The cluster that is not in charge goes back in time without a trace, and the other may later copy from it. */
  readonly hidesLoss?: boolean;
  run(): Promise<void>;
}

/** A way that the applications must not notice. */
export const elsewhere = (name: string, run: Way['run']): Way => ({
  name,
  run,
  loses: 'nothing, unnoticed',
  isElsewhere: true,
});

export function memberOutage(scene: Scene, site: Site): Way {
  const run = (): Promise<void> => outage(site, scene.random, scene.trace).then(() => site.switchOn());
  return { name: 'the loss of a member or a zone', loses: 'nothing', run };
}
