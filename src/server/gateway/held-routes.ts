// Delays gateway requests until the member has joined its cluster. In etcd, such requests wait in the listen backlog.

import { errors } from '../../errors.js';
import type { HttpRequest, HttpResponse, HttpRoutes } from '../../rpc/handlers.js';
import type { Health } from '../health.js';
import { refusal } from './over-http.js';

type Route = (request: HttpRequest) => Promise<HttpResponse>;

/** Resolves to false if the client goes away, or the server stops, before the member has joined. */
function untilJoined(health: Health, request: HttpRequest): Promise<boolean> {
  return new Promise((resolve) => {
    const cancel = health.onJoined(() => resolve(true));
    const giveUp = (): void => {
      cancel();
      resolve(false);
    };
    request.onClose(giveUp);
    request.onStop(giveUp);
  });
}

export function heldRoutes(routes: HttpRoutes, health: Health): HttpRoutes {
  const held =
    (route: Route): Route =>
    (request) =>
      health.hasJoined
        ? route(request)
        : untilJoined(health, request).then((hasJoined) => (hasJoined ? route(request) : refusal(errors.stopped())));
  return new Map([...routes].map(([path, route]) => [path, held(route)]));
}
