// Generated from proto/users.proto by scripts/generate-codec.mjs. Do not edit.
import { type Codec, EMPTY, encodeMessage, fromSigned, fromUnsigned, Reader, readUint64, skipField, toSigned, toUnsigned, type Writer, writeNumber } from '../wire.js';
import { Permission, type PermissionInit } from './permission.js';

export interface UserTable {
  revision: number;
  enabled: boolean;
  secret: Uint8Array;
  users: User[];
  roles: Role[];
  fence: number;
}

/** UserTable as input to the encoder: omitted fields have their zero value. */
export interface UserTableInit {
  revision?: number | undefined;
  enabled?: boolean | undefined;
  secret?: Uint8Array | undefined;
  users?: readonly UserInit[] | undefined;
  roles?: readonly RoleInit[] | undefined;
  fence?: number | undefined;
}

export const UserTable: Codec<UserTable, UserTableInit> = {
  name: 'hexkeep.users.v1.UserTable',
  fields: { revision: 'number', enabled: 'bool', secret: 'bytes', users: [() => User], roles: [() => Role], fence: 'number' },
  empty(): UserTable {
    return { revision: 0, enabled: false, secret: EMPTY, users: [], roles: [], fence: 0 };
  },
  encodeTo(m: UserTableInit, w: Writer): Writer {
    if (m.revision !== undefined && m.revision !== 0) writeNumber(w.uint32(8), m.revision);
    if (m.enabled === true) w.uint32(16).bool(m.enabled);
    if (m.secret !== undefined && m.secret.length > 0) w.uint32(26).bytes(m.secret);
    if (m.users !== undefined) for (const v of m.users) User.encodeTo(v, w.uint32(34).fork()).ldelim();
    if (m.roles !== undefined) for (const v of m.roles) Role.encodeTo(v, w.uint32(42).fork()).ldelim();
    if (m.fence !== undefined && m.fence !== 0) writeNumber(w.uint32(48), m.fence);
    return w;
  },
  encode(m: UserTableInit): Uint8Array {
    return encodeMessage(m, UserTable.encodeTo);
  },
  decode(bytes: Uint8Array): UserTable {
    return UserTable.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): UserTable {
    if (end > r.len) throw new RangeError('truncated hexkeep.users.v1.UserTable');
    const m = UserTable.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.revision = readUint64(r);
          break;
        case 16:
          m.enabled = r.bool();
          break;
        case 26:
          m.secret = r.bytes();
          break;
        case 34:
          m.users.push(User.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 42:
          m.roles.push(Role.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 48:
          m.fence = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.users.v1.UserTable');
    return m;
  },
};

export interface User {
  name: string;
  password: string;
  roles: string[];
  since: number;
  restrictedAt: number;
}

/** User as input to the encoder: omitted fields have their zero value. */
export interface UserInit {
  name?: string | undefined;
  password?: string | undefined;
  roles?: readonly string[] | undefined;
  since?: number | undefined;
  restrictedAt?: number | undefined;
}

export const User: Codec<User, UserInit> = {
  name: 'hexkeep.users.v1.User',
  fields: { name: 'string', password: 'string', roles: ['string'], since: 'number', restrictedAt: 'number' },
  empty(): User {
    return { name: '', password: '', roles: [], since: 0, restrictedAt: 0 };
  },
  encodeTo(m: UserInit, w: Writer): Writer {
    if (m.name !== undefined && m.name.length > 0) w.uint32(10).string(m.name);
    if (m.password !== undefined && m.password.length > 0) w.uint32(18).string(m.password);
    if (m.roles !== undefined) for (const v of m.roles) w.uint32(26).string(v);
    if (m.since !== undefined && m.since !== 0) writeNumber(w.uint32(32), m.since);
    if (m.restrictedAt !== undefined && m.restrictedAt !== 0) writeNumber(w.uint32(40), m.restrictedAt);
    return w;
  },
  encode(m: UserInit): Uint8Array {
    return encodeMessage(m, User.encodeTo);
  },
  decode(bytes: Uint8Array): User {
    return User.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): User {
    if (end > r.len) throw new RangeError('truncated hexkeep.users.v1.User');
    const m = User.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.name = r.string();
          break;
        case 18:
          m.password = r.string();
          break;
        case 26:
          m.roles.push(r.string());
          break;
        case 32:
          m.since = readUint64(r);
          break;
        case 40:
          m.restrictedAt = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2,3,4,5]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.users.v1.User');
    return m;
  },
};

export interface Role {
  name: string;
  permissions: Permission[];
}

/** Role as input to the encoder: omitted fields have their zero value. */
export interface RoleInit {
  name?: string | undefined;
  permissions?: readonly PermissionInit[] | undefined;
}

export const Role: Codec<Role, RoleInit> = {
  name: 'hexkeep.users.v1.Role',
  fields: { name: 'string', permissions: [() => Permission] },
  empty(): Role {
    return { name: '', permissions: [] };
  },
  encodeTo(m: RoleInit, w: Writer): Writer {
    if (m.name !== undefined && m.name.length > 0) w.uint32(10).string(m.name);
    if (m.permissions !== undefined) for (const v of m.permissions) Permission.encodeTo(v, w.uint32(18).fork()).ldelim();
    return w;
  },
  encode(m: RoleInit): Uint8Array {
    return encodeMessage(m, Role.encodeTo);
  },
  decode(bytes: Uint8Array): Role {
    return Role.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): Role {
    if (end > r.len) throw new RangeError('truncated hexkeep.users.v1.Role');
    const m = Role.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.name = r.string();
          break;
        case 18:
          m.permissions.push(Permission.decodeFrom(r, r.uint32() + r.pos));
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.users.v1.Role');
    return m;
  },
};

export interface UserChange {
  action: number;
  user: string;
  role: string;
  password: string;
  secret: Uint8Array;
  permission: Permission | undefined;
}

/** UserChange as input to the encoder: omitted fields have their zero value. */
export interface UserChangeInit {
  action?: number | undefined;
  user?: string | undefined;
  role?: string | undefined;
  password?: string | undefined;
  secret?: Uint8Array | undefined;
  permission?: PermissionInit | undefined;
}

export const UserChange: Codec<UserChange, UserChangeInit> = {
  name: 'hexkeep.users.v1.UserChange',
  fields: { action: 'number', user: 'string', role: 'string', password: 'string', secret: 'bytes', permission: () => Permission },
  empty(): UserChange {
    return { action: 0, user: '', role: '', password: '', secret: EMPTY, permission: undefined };
  },
  encodeTo(m: UserChangeInit, w: Writer): Writer {
    if (m.action !== undefined && m.action !== 0) w.uint32(8).uint32(m.action);
    if (m.user !== undefined && m.user.length > 0) w.uint32(18).string(m.user);
    if (m.role !== undefined && m.role.length > 0) w.uint32(26).string(m.role);
    if (m.password !== undefined && m.password.length > 0) w.uint32(34).string(m.password);
    if (m.secret !== undefined && m.secret.length > 0) w.uint32(42).bytes(m.secret);
    if (m.permission !== undefined) Permission.encodeTo(m.permission, w.uint32(50).fork()).ldelim();
    return w;
  },
  encode(m: UserChangeInit): Uint8Array {
    return encodeMessage(m, UserChange.encodeTo);
  },
  decode(bytes: Uint8Array): UserChange {
    return UserChange.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): UserChange {
    if (end > r.len) throw new RangeError('truncated hexkeep.users.v1.UserChange');
    const m = UserChange.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.action = r.uint32();
          break;
        case 18:
          m.user = r.string();
          break;
        case 26:
          m.role = r.string();
          break;
        case 34:
          m.password = r.string();
          break;
        case 42:
          m.secret = r.bytes();
          break;
        case 50:
          m.permission = Permission.decodeFrom(r, r.uint32() + r.pos);
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.users.v1.UserChange');
    return m;
  },
};

export interface Caller {
  user: string;
  since: number;
  isServer: boolean;
}

/** Caller as input to the encoder: omitted fields have their zero value. */
export interface CallerInit {
  user?: string | undefined;
  since?: number | undefined;
  isServer?: boolean | undefined;
}

export const Caller: Codec<Caller, CallerInit> = {
  name: 'hexkeep.users.v1.Caller',
  fields: { user: 'string', since: 'number', isServer: 'bool' },
  empty(): Caller {
    return { user: '', since: 0, isServer: false };
  },
  encodeTo(m: CallerInit, w: Writer): Writer {
    if (m.user !== undefined && m.user.length > 0) w.uint32(10).string(m.user);
    if (m.since !== undefined && m.since !== 0) writeNumber(w.uint32(16), m.since);
    if (m.isServer === true) w.uint32(24).bool(m.isServer);
    return w;
  },
  encode(m: CallerInit): Uint8Array {
    return encodeMessage(m, Caller.encodeTo);
  },
  decode(bytes: Uint8Array): Caller {
    return Caller.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): Caller {
    if (end > r.len) throw new RangeError('truncated hexkeep.users.v1.Caller');
    const m = Caller.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.user = r.string();
          break;
        case 16:
          m.since = readUint64(r);
          break;
        case 24:
          m.isServer = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.users.v1.Caller');
    return m;
  },
};

export interface WithCaller {
  caller: Caller | undefined;
}

/** WithCaller as input to the encoder: omitted fields have their zero value. */
export interface WithCallerInit {
  caller?: CallerInit | undefined;
}

export const WithCaller: Codec<WithCaller, WithCallerInit> = {
  name: 'hexkeep.users.v1.WithCaller',
  fields: { caller: () => Caller },
  empty(): WithCaller {
    return { caller: undefined };
  },
  encodeTo(m: WithCallerInit, w: Writer): Writer {
    if (m.caller !== undefined) Caller.encodeTo(m.caller, w.uint32(8002).fork()).ldelim();
    return w;
  },
  encode(m: WithCallerInit): Uint8Array {
    return encodeMessage(m, WithCaller.encodeTo);
  },
  decode(bytes: Uint8Array): WithCaller {
    return WithCaller.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): WithCaller {
    if (end > r.len) throw new RangeError('truncated hexkeep.users.v1.WithCaller');
    const m = WithCaller.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8002:
          m.caller = Caller.decodeFrom(r, r.uint32() + r.pos);
          break;
        default:
          skipField(r, tag, [1000]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.users.v1.WithCaller');
    return m;
  },
};

export interface KeyInterval {
  start: Uint8Array;
  end: Uint8Array;
}

/** KeyInterval as input to the encoder: omitted fields have their zero value. */
export interface KeyIntervalInit {
  start?: Uint8Array | undefined;
  end?: Uint8Array | undefined;
}

export const KeyInterval: Codec<KeyInterval, KeyIntervalInit> = {
  name: 'hexkeep.users.v1.KeyInterval',
  fields: { start: 'bytes', end: 'bytes' },
  empty(): KeyInterval {
    return { start: EMPTY, end: EMPTY };
  },
  encodeTo(m: KeyIntervalInit, w: Writer): Writer {
    if (m.start !== undefined && m.start.length > 0) w.uint32(10).bytes(m.start);
    if (m.end !== undefined && m.end.length > 0) w.uint32(18).bytes(m.end);
    return w;
  },
  encode(m: KeyIntervalInit): Uint8Array {
    return encodeMessage(m, KeyInterval.encodeTo);
  },
  decode(bytes: Uint8Array): KeyInterval {
    return KeyInterval.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): KeyInterval {
    if (end > r.len) throw new RangeError('truncated hexkeep.users.v1.KeyInterval');
    const m = KeyInterval.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.start = r.bytes();
          break;
        case 18:
          m.end = r.bytes();
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.users.v1.KeyInterval');
    return m;
  },
};

export interface LeaseCheck {
  lease: bigint;
  incarnation: number;
  version: number;
  permitted: KeyInterval[];
}

/** LeaseCheck as input to the encoder: omitted fields have their zero value. */
export interface LeaseCheckInit {
  lease?: bigint | undefined;
  incarnation?: number | undefined;
  version?: number | undefined;
  permitted?: readonly KeyIntervalInit[] | undefined;
}

export const LeaseCheck: Codec<LeaseCheck, LeaseCheckInit> = {
  name: 'hexkeep.users.v1.LeaseCheck',
  fields: { lease: 'bigint', incarnation: 'number', version: 'number', permitted: [() => KeyInterval] },
  empty(): LeaseCheck {
    return { lease: 0n, incarnation: 0, version: 0, permitted: [] };
  },
  encodeTo(m: LeaseCheckInit, w: Writer): Writer {
    if (m.lease !== undefined && m.lease !== 0n) w.uint32(8).int64(fromSigned(m.lease));
    if (m.incarnation !== undefined && m.incarnation !== 0) writeNumber(w.uint32(16), m.incarnation);
    if (m.version !== undefined && m.version !== 0) writeNumber(w.uint32(24), m.version);
    if (m.permitted !== undefined) for (const v of m.permitted) KeyInterval.encodeTo(v, w.uint32(34).fork()).ldelim();
    return w;
  },
  encode(m: LeaseCheckInit): Uint8Array {
    return encodeMessage(m, LeaseCheck.encodeTo);
  },
  decode(bytes: Uint8Array): LeaseCheck {
    return LeaseCheck.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): LeaseCheck {
    if (end > r.len) throw new RangeError('truncated hexkeep.users.v1.LeaseCheck');
    const m = LeaseCheck.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.lease = toSigned(r.int64());
          break;
        case 16:
          m.incarnation = readUint64(r);
          break;
        case 24:
          m.version = readUint64(r);
          break;
        case 34:
          m.permitted.push(KeyInterval.decodeFrom(r, r.uint32() + r.pos));
          break;
        default:
          skipField(r, tag, [1,2,3,4]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.users.v1.LeaseCheck');
    return m;
  },
};

export interface PermitRequest {
  memberId: bigint;
  revision: number;
  nowMs: number;
  wallMs: number;
  agreedMs: number;
}

/** PermitRequest as input to the encoder: omitted fields have their zero value. */
export interface PermitRequestInit {
  memberId?: bigint | undefined;
  revision?: number | undefined;
  nowMs?: number | undefined;
  wallMs?: number | undefined;
  agreedMs?: number | undefined;
}

export const PermitRequest: Codec<PermitRequest, PermitRequestInit> = {
  name: 'hexkeep.users.v1.PermitRequest',
  fields: { memberId: 'bigint', revision: 'number', nowMs: 'number', wallMs: 'number', agreedMs: 'number' },
  empty(): PermitRequest {
    return { memberId: 0n, revision: 0, nowMs: 0, wallMs: 0, agreedMs: 0 };
  },
  encodeTo(m: PermitRequestInit, w: Writer): Writer {
    if (m.memberId !== undefined && m.memberId !== 0n) w.uint32(8).uint64(fromUnsigned(m.memberId));
    if (m.revision !== undefined && m.revision !== 0) writeNumber(w.uint32(16), m.revision);
    if (m.nowMs !== undefined && m.nowMs !== 0) writeNumber(w.uint32(24), m.nowMs);
    if (m.wallMs !== undefined && m.wallMs !== 0) writeNumber(w.uint32(32), m.wallMs);
    if (m.agreedMs !== undefined && m.agreedMs !== 0) writeNumber(w.uint32(40), m.agreedMs);
    return w;
  },
  encode(m: PermitRequestInit): Uint8Array {
    return encodeMessage(m, PermitRequest.encodeTo);
  },
  decode(bytes: Uint8Array): PermitRequest {
    return PermitRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): PermitRequest {
    if (end > r.len) throw new RangeError('truncated hexkeep.users.v1.PermitRequest');
    const m = PermitRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.memberId = toUnsigned(r.uint64());
          break;
        case 16:
          m.revision = readUint64(r);
          break;
        case 24:
          m.nowMs = readUint64(r);
          break;
        case 32:
          m.wallMs = readUint64(r);
          break;
        case 40:
          m.agreedMs = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2,3,4,5]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.users.v1.PermitRequest');
    return m;
  },
};

export interface Permit {
  granted: boolean;
  nowMs: number;
  comparesClocks: boolean;
  wall: WallRange | undefined;
  agreedMs: number;
}

/** Permit as input to the encoder: omitted fields have their zero value. */
export interface PermitInit {
  granted?: boolean | undefined;
  nowMs?: number | undefined;
  comparesClocks?: boolean | undefined;
  wall?: WallRangeInit | undefined;
  agreedMs?: number | undefined;
}

export const Permit: Codec<Permit, PermitInit> = {
  name: 'hexkeep.users.v1.Permit',
  fields: { granted: 'bool', nowMs: 'number', comparesClocks: 'bool', wall: () => WallRange, agreedMs: 'number' },
  empty(): Permit {
    return { granted: false, nowMs: 0, comparesClocks: false, wall: undefined, agreedMs: 0 };
  },
  encodeTo(m: PermitInit, w: Writer): Writer {
    if (m.granted === true) w.uint32(8).bool(m.granted);
    if (m.nowMs !== undefined && m.nowMs !== 0) writeNumber(w.uint32(16), m.nowMs);
    if (m.comparesClocks === true) w.uint32(24).bool(m.comparesClocks);
    if (m.wall !== undefined) WallRange.encodeTo(m.wall, w.uint32(34).fork()).ldelim();
    if (m.agreedMs !== undefined && m.agreedMs !== 0) writeNumber(w.uint32(40), m.agreedMs);
    return w;
  },
  encode(m: PermitInit): Uint8Array {
    return encodeMessage(m, Permit.encodeTo);
  },
  decode(bytes: Uint8Array): Permit {
    return Permit.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): Permit {
    if (end > r.len) throw new RangeError('truncated hexkeep.users.v1.Permit');
    const m = Permit.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.granted = r.bool();
          break;
        case 16:
          m.nowMs = readUint64(r);
          break;
        case 24:
          m.comparesClocks = r.bool();
          break;
        case 34:
          m.wall = WallRange.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 40:
          m.agreedMs = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2,3,4,5]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.users.v1.Permit');
    return m;
  },
};

export interface WallRange {
  earliestMs: number;
  latestMs: number;
}

/** WallRange as input to the encoder: omitted fields have their zero value. */
export interface WallRangeInit {
  earliestMs?: number | undefined;
  latestMs?: number | undefined;
}

export const WallRange: Codec<WallRange, WallRangeInit> = {
  name: 'hexkeep.users.v1.WallRange',
  fields: { earliestMs: 'number', latestMs: 'number' },
  empty(): WallRange {
    return { earliestMs: 0, latestMs: 0 };
  },
  encodeTo(m: WallRangeInit, w: Writer): Writer {
    if (m.earliestMs !== undefined && m.earliestMs !== 0) writeNumber(w.uint32(8), m.earliestMs);
    if (m.latestMs !== undefined && m.latestMs !== 0) writeNumber(w.uint32(16), m.latestMs);
    return w;
  },
  encode(m: WallRangeInit): Uint8Array {
    return encodeMessage(m, WallRange.encodeTo);
  },
  decode(bytes: Uint8Array): WallRange {
    return WallRange.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): WallRange {
    if (end > r.len) throw new RangeError('truncated hexkeep.users.v1.WallRange');
    const m = WallRange.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.earliestMs = readUint64(r);
          break;
        case 16:
          m.latestMs = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.users.v1.WallRange');
    return m;
  },
};

export interface UsersSettled {
  revision: number;
}

/** UsersSettled as input to the encoder: omitted fields have their zero value. */
export interface UsersSettledInit {
  revision?: number | undefined;
}

export const UsersSettled: Codec<UsersSettled, UsersSettledInit> = {
  name: 'hexkeep.users.v1.UsersSettled',
  fields: { revision: 'number' },
  empty(): UsersSettled {
    return { revision: 0 };
  },
  encodeTo(m: UsersSettledInit, w: Writer): Writer {
    if (m.revision !== undefined && m.revision !== 0) writeNumber(w.uint32(8), m.revision);
    return w;
  },
  encode(m: UsersSettledInit): Uint8Array {
    return encodeMessage(m, UsersSettled.encodeTo);
  },
  decode(bytes: Uint8Array): UsersSettled {
    return UsersSettled.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): UsersSettled {
    if (end > r.len) throw new RangeError('truncated hexkeep.users.v1.UsersSettled');
    const m = UsersSettled.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.revision = readUint64(r);
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.users.v1.UsersSettled');
    return m;
  },
};
