// The message types of proto/*.proto, with the details that the JSON mapping needs.

import protobuf from 'protobufjs';
import 'protobufjs/ext/descriptor.js';
import { fileDescriptors } from '../../../proto/gen/descriptors.js';

/** The scalar types that our messages use, named as in .proto files. */
export type Scalar = 'bool' | 'bytes' | 'int32' | 'int64' | 'string' | 'uint32' | 'uint64';

export interface FieldType {
  /** The name in the .proto file. Responses use it; requests may also use `jsonName`. */
  readonly name: string;
  /** The name in camelCase. */
  readonly jsonName: string;
  readonly number: number;
  readonly isRepeated: boolean;
  /** Name of the oneof that the field belongs to, if any. */
  readonly oneof: string | undefined;
  readonly type: Scalar | EnumType | MessageType;
}

export interface EnumType {
  readonly kind: 'enum';
  readonly name: string;
  readonly numbers: ReadonlyMap<string, number>;
  readonly names: ReadonlyMap<number, string>;
}

export interface MessageType {
  readonly kind: 'message';
  readonly name: string;
  /** The fields in declaration order. */
  readonly fields: readonly FieldType[];
}

export const WireType = { varint: 0, lengthDelimited: 2 } as const;

/** The wire type of a single value. Repeated numbers are instead packed into one length-delimited value. */
export function wireTypeOf({ type }: FieldType): number {
  const isLong = typeof type === 'object' ? type.kind === 'message' : type === 'bytes' || type === 'string';
  return isLong ? WireType.lengthDelimited : WireType.varint;
}

/** The tag of FileDescriptorSet.file: field 1, length-delimited. */
const FILE_TAG = 10;

/** Loaded on first use, because most nodes never receive a JSON request. */
let root: protobuf.Root | undefined;
const messages = new Map<protobuf.Type, MessageType>();

function load(): protobuf.Root {
  const files = protobuf.Writer.create();
  for (const { encoded } of fileDescriptors) files.uint32(FILE_TAG).bytes(Buffer.from(encoded, 'base64'));
  const loaded = protobuf.Root.fromDescriptor(files.finish(), { keepCase: true });
  loaded.resolveAll();
  return loaded;
}

function messageOf(type: protobuf.Type): MessageType {
  const known = messages.get(type);
  if (known !== undefined) return known;
  const fields: FieldType[] = [];
  const message: MessageType = { kind: 'message', name: type.name, fields };
  // Cache the message before resolving its fields, because types are recursive: a transaction can contain transactions.
  messages.set(type, message);
  for (const field of type.fieldsArray) fields.push(fieldOf(field));
  return message;
}

function fieldOf(field: protobuf.Field): FieldType {
  const { name, id, repeated, partOf, resolvedType } = field;
  return {
    name,
    jsonName: name.replace(/_(.)/g, (_, next: string) => next.toUpperCase()),
    number: id,
    isRepeated: repeated,
    oneof: partOf?.name,
    type:
      resolvedType instanceof protobuf.Type
        ? messageOf(resolvedType)
        : resolvedType instanceof protobuf.Enum
          ? enumOf(resolvedType)
          : (field.type as Scalar),
  };
}

const enumOf = ({ name, values, valuesById }: protobuf.Enum): EnumType => ({
  kind: 'enum',
  name,
  numbers: new Map(Object.entries(values)),
  names: new Map(Object.entries(valuesById).map(([number, text]) => [Number(number), text])),
});

/** Returns the request and response types of an RPC. `path` has the form `/package.Service/Method`. */
export function messagesOf(path: string): { readonly request: MessageType; readonly response: MessageType } {
  const [, service = '', name = ''] = path.split('/');
  root ??= load();
  const method = root.lookupService(service).methods[name];
  if (method?.resolvedRequestType == null || method.resolvedResponseType == null) throw new Error(`no RPC ${path}`);
  return { request: messageOf(method.resolvedRequestType), response: messageOf(method.resolvedResponseType) };
}
