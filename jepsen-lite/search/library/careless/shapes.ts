// The form in which surface.ts describes the public types of the client library.

/** A name is a primitive type, a type of surface.ts, or a foreign type such as `AbortSignal` or a protobuf message. */
export type Shape =
  | string
  | { readonly is: string | number }
  | { readonly oneOf: readonly Shape[] }
  | { readonly list: Shape }
  | { readonly promise: Shape }
  | { readonly yields: Shape }
  | { readonly fields: Members }
  | Signature;

/** An optional name ends with `?`. A rest parameter starts with `...`, and a well-known symbol with `@`. */
export type Members = Readonly<Record<string, Shape>>;

export interface Signature {
  readonly takes: Members;
  readonly returns: Shape;
}

export interface NamedType {
  /** A program writes the values of an interface itself, but gets those of a class from the library. */
  readonly kind: 'class' | 'interface';
  readonly members: Members;
}

export const isSignature = (shape: Shape): shape is Signature => typeof shape === 'object' && 'takes' in shape;

export const isPromise = (shape: Shape): shape is { readonly promise: Shape } =>
  typeof shape === 'object' && 'promise' in shape;

export const plainName = (member: string): string => member.replace(/^\.\.\.|\?$/g, '');

/** The shapes that a value of this shape directly consists of. */
export function partsOf(shape: Exclude<Shape, string>): readonly Shape[] {
  if ('oneOf' in shape) return shape.oneOf;
  if ('fields' in shape) return Object.values(shape.fields);
  if ('list' in shape) return [shape.list];
  if ('promise' in shape) return [shape.promise];
  return 'yields' in shape ? [shape.yields] : [];
}
