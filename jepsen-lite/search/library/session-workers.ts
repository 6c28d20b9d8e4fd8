import type { RpcError, Session } from '../../../src/client/index.js';
import type { Application } from './application.js';
import type { Scene } from './scene.js';

export type Worker = (session: Session, signal: AbortSignal) => Promise<unknown>;

/** Runs a worker on a shared session, and stops it at a random moment. */
export async function workBriefly(scene: Scene, app: Application, what: string, work: Worker): Promise<void> {
  const session = await app.session();
  if (session === undefined) return;
  const stop = new AbortController();
  void scene.sleep(scene.random.float() * 100).then(() => stop.abort());
  const allows = ({ message }: RpcError): boolean => message.includes('already');
  await app.call(what, () => work(session, stop.signal), { takes: 'nothing', session, allows });
}

export async function workUntil(
  scene: Scene,
  session: Session,
  work: Worker,
  isDone: () => Promise<boolean>,
): Promise<void> {
  const stop = new AbortController();
  await Promise.all([work(session, stop.signal), scene.until(isDone).then(() => stop.abort())]);
}
