// The members of these generic types depend on their type arguments, so surface.ts describes one instance of each.

import type { MethodContext, QueryContext, Schema, Service, ServiceDefinition } from '../../../../src/client/index.js';

type State = { items: Schema };
type Stored = { archive: Schema };
type Method = (context: MethodContext<State, Stored>, input: unknown) => unknown;
type Methods = { a: Method; b: Method };
type Queries = { q: (context: QueryContext<State, Stored>, input: unknown) => unknown };

export interface Instances {
  readonly Service: Service<State & Stored, Methods, Queries>;
  readonly ServiceDefinition: ServiceDefinition<State, Stored, Methods, Queries>;
}
