// Steps name the first puts by etcd's revisions: 2, 3 and so on. With several partitions, a busy machine can leave gaps
// between them.

import type { PutResponse } from '../../proto/gen/rpc.js';
import type { Session, Step } from './session.js';

/** Records the revision of a put that gets `revision` in etcd. */
export const numbered = (revision: number, { name, run }: Step): Step => ({
  name,
  async run(session) {
    const response = (await run(session)) as PutResponse;
    session.saved.set(`revision ${revision}`, response.header?.revision);
    return response;
  },
});

/** Replaces each recorded revision in a request by the one that the put got in this session. */
export function withOwnRevisions<T>(session: Session, request: T): T {
  if (Array.isArray(request)) return request.map((item) => withOwnRevisions(session, item)) as T;
  if (request?.constructor !== Object) return request;
  const fields = Object.entries(request).map(([name, field]) => [
    name,
    /revision$/i.test(name) ? (session.saved.get(`revision ${field}`) ?? field) : withOwnRevisions(session, field),
  ]);
  return Object.fromEntries(fields);
}
