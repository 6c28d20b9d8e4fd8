// Generated from proto/permission.proto by scripts/generate-codec.mjs. Do not edit.
import { type Codec, EMPTY, encodeMessage, Reader, skipField, type Writer } from '../wire.js';

export const Type = {
  READ: 0,
  WRITE: 1,
  READWRITE: 2,
} as const;
export type Type = (typeof Type)[keyof typeof Type];

export interface Permission {
  permType: Type;
  key: Uint8Array;
  rangeEnd: Uint8Array;
}

/** Permission as input to the encoder: omitted fields have their zero value. */
export interface PermissionInit {
  permType?: Type | undefined;
  key?: Uint8Array | undefined;
  rangeEnd?: Uint8Array | undefined;
}

export const Permission: Codec<Permission, PermissionInit> = {
  name: 'authpb.Permission',
  fields: { permType: Type, key: 'bytes', rangeEnd: 'bytes' },
  empty(): Permission {
    return { permType: 0, key: EMPTY, rangeEnd: EMPTY };
  },
  encodeTo(m: PermissionInit, w: Writer): Writer {
    if (m.permType !== undefined && m.permType !== 0) w.uint32(8).int32(m.permType);
    if (m.key !== undefined && m.key.length > 0) w.uint32(18).bytes(m.key);
    if (m.rangeEnd !== undefined && m.rangeEnd.length > 0) w.uint32(26).bytes(m.rangeEnd);
    return w;
  },
  encode(m: PermissionInit): Uint8Array {
    return encodeMessage(m, Permission.encodeTo);
  },
  decode(bytes: Uint8Array): Permission {
    return Permission.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): Permission {
    if (end > r.len) throw new RangeError('truncated authpb.Permission');
    const m = Permission.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.permType = r.int32() as Type;
          break;
        case 18:
          m.key = r.bytes();
          break;
        case 26:
          m.rangeEnd = r.bytes();
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed authpb.Permission');
    return m;
  },
};

export interface UserAddOptions {
  noPassword: boolean;
}

/** UserAddOptions as input to the encoder: omitted fields have their zero value. */
export interface UserAddOptionsInit {
  noPassword?: boolean | undefined;
}

export const UserAddOptions: Codec<UserAddOptions, UserAddOptionsInit> = {
  name: 'authpb.UserAddOptions',
  fields: { noPassword: 'bool' },
  empty(): UserAddOptions {
    return { noPassword: false };
  },
  encodeTo(m: UserAddOptionsInit, w: Writer): Writer {
    if (m.noPassword === true) w.uint32(8).bool(m.noPassword);
    return w;
  },
  encode(m: UserAddOptionsInit): Uint8Array {
    return encodeMessage(m, UserAddOptions.encodeTo);
  },
  decode(bytes: Uint8Array): UserAddOptions {
    return UserAddOptions.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): UserAddOptions {
    if (end > r.len) throw new RangeError('truncated authpb.UserAddOptions');
    const m = UserAddOptions.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.noPassword = r.bool();
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed authpb.UserAddOptions');
    return m;
  },
};
