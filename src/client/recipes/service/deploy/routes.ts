// The names under which the requests of each method are stored and found. A request has all names that its sender knows, so each version finds one.

import { keySegment } from '../../../base/arguments.js';
import type { Changes } from './changes.js';
import type { Forms } from './forms.js';

const quoted = JSON.stringify;

export type Method = (context: object, input: unknown) => unknown;

/** A method, and the names and forms in which its requests are stored. */
export interface Route {
  readonly name: string;
  /** Its former names, the oldest first, and then its present one. */
  readonly names: readonly string[];
  readonly forms: Forms;
  readonly run: Method;
}

/** A request as it is stored. `method` is the name that the oldest version knows, and `aliases` has the later ones. */
export interface Addressed {
  readonly method: string;
  readonly aliases?: readonly string[] | undefined;
  readonly input?: unknown;
}

export const namesIn = ({ names }: Route): Addressed => ({
  method: names[0] as string,
  aliases: names.length > 1 ? names.slice(1) : undefined,
});

export function address(route: Route, input: unknown): Addressed {
  const { method, aliases } = namesIn(route);
  return { method, aliases, input: route.forms.seal(input) };
}

/** The valid ones among the `aliases` of a stored request. */
export const aliasesOf = ({ aliases }: { readonly aliases?: unknown }): readonly string[] =>
  Array.isArray(aliases) ? aliases.filter(keySegment.accepts) : [];

/** The newest name counts, because a later version may have given an older one to another method. */
export function routeOf(
  routes: ReadonlyMap<string, Route>,
  method: string,
  request: { readonly aliases?: unknown },
): Route | undefined {
  const alias = request.aliases === undefined ? undefined : aliasesOf(request).findLast((name) => routes.has(name));
  return routes.get(alias ?? method);
}

/** Gives a stored request the present name and shape of its method. Returns undefined if it has those, and throws if a conversion does. */
export function updated<T extends Omit<Addressed, 'method'>>(
  routes: Routes['routes'],
  method: string,
  request: T,
): T | undefined {
  const route = routeOf(routes, method, request);
  if (route === undefined) return undefined;
  const { name, names, forms } = route;
  const [hasName, isOlder] = [[method, ...aliasesOf(request)].includes(name), forms.isOlder(request.input)];
  if (hasName && !isOlder) return undefined;
  const aliases = hasName ? request.aliases : names.filter((one) => one !== method);
  return { ...request, aliases, input: isOlder ? forms.seal(forms.open(request.input)) : request.input };
}

export interface Routes {
  /** By their present names. */
  readonly methods: ReadonlyMap<string, Route>;
  /** The same by their former names too. */
  readonly routes: ReadonlyMap<string, Route>;
  /** The same by the functions as the program has given them. */
  readonly methodNames: ReadonlyMap<unknown, Route>;
}

/** The functions get `self` as their `this`. Throws TypeError if a name or a function is ambiguous. */
export function routesOf(
  functions: ReadonlyMap<string, Method>,
  self: object,
  changes: Changes,
  queries: ReadonlyMap<string, unknown>,
): Routes {
  const routes = new Map<string, Route>();
  const methodNames = new Map<unknown, Route>();
  for (const [name, method] of functions) {
    const twin = methodNames.get(method)?.name;
    if (twin !== undefined)
      throw new TypeError(
        `definition.methods has one function as ${quoted(twin)} and ${quoted(name)}, so a send or a timer could not name it: declare a former name with "formerly" in "changes", or give each name its own function`,
      );
    const formerNames = changes.formerNamesOf(name);
    const forms = changes.formsOf('methods', name);
    const route = { name, names: [...formerNames, name], forms, run: method.bind(self) };
    for (const former of formerNames) {
      if (functions.has(former) || queries.has(former) || routes.has(former))
        throw new TypeError(
          `definition.changes.methods.${name} has the former name ${quoted(former)}, which is in use`,
        );
      routes.set(former, route);
    }
    routes.set(name, route);
    methodNames.set(method, route);
  }
  return { methods: new Map(methodNames.values().map((route) => [route.name, route])), routes, methodNames };
}
