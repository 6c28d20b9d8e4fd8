// Generated from proto/auth.proto by scripts/generate-codec.mjs. Do not edit.
import { type Codec, EMPTY, encodeMessage, Reader, readUint64, skipField, type Writer, writeNumber } from '../wire.js';
import { ResponseHeader, type ResponseHeaderInit } from './rpc.js';
import { Permission, UserAddOptions, type PermissionInit, type UserAddOptionsInit } from './permission.js';

export interface AuthEnableRequest {
}

/** AuthEnableRequest as input to the encoder: omitted fields have their zero value. */
export interface AuthEnableRequestInit {
}

export const AuthEnableRequest: Codec<AuthEnableRequest, AuthEnableRequestInit> = {
  name: 'etcdserverpb.AuthEnableRequest',
  fields: {  },
  empty(): AuthEnableRequest {
    return {  };
  },
  encodeTo(_m: AuthEnableRequestInit, w: Writer): Writer {
    return w;
  },
  encode(m: AuthEnableRequestInit): Uint8Array {
    return encodeMessage(m, AuthEnableRequest.encodeTo);
  },
  decode(bytes: Uint8Array): AuthEnableRequest {
    return AuthEnableRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): AuthEnableRequest {
    if (end > r.len) throw new RangeError('truncated etcdserverpb.AuthEnableRequest');
    const m = AuthEnableRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        default:
          skipField(r, tag, []);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed etcdserverpb.AuthEnableRequest');
    return m;
  },
};

export interface AuthEnableResponse {
  header: ResponseHeader | undefined;
}

/** AuthEnableResponse as input to the encoder: omitted fields have their zero value. */
export interface AuthEnableResponseInit {
  header?: ResponseHeaderInit | undefined;
}

export const AuthEnableResponse: Codec<AuthEnableResponse, AuthEnableResponseInit> = {
  name: 'etcdserverpb.AuthEnableResponse',
  fields: { header: () => ResponseHeader },
  empty(): AuthEnableResponse {
    return { header: undefined };
  },
  encodeTo(m: AuthEnableResponseInit, w: Writer): Writer {
    if (m.header !== undefined) ResponseHeader.encodeTo(m.header, w.uint32(10).fork()).ldelim();
    return w;
  },
  encode(m: AuthEnableResponseInit): Uint8Array {
    return encodeMessage(m, AuthEnableResponse.encodeTo);
  },
  decode(bytes: Uint8Array): AuthEnableResponse {
    return AuthEnableResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): AuthEnableResponse {
    if (end > r.len) throw new RangeError('truncated etcdserverpb.AuthEnableResponse');
    const m = AuthEnableResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.header = ResponseHeader.decodeFrom(r, r.uint32() + r.pos);
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed etcdserverpb.AuthEnableResponse');
    return m;
  },
};

export interface AuthDisableRequest {
}

/** AuthDisableRequest as input to the encoder: omitted fields have their zero value. */
export interface AuthDisableRequestInit {
}

export const AuthDisableRequest: Codec<AuthDisableRequest, AuthDisableRequestInit> = {
  name: 'etcdserverpb.AuthDisableRequest',
  fields: {  },
  empty(): AuthDisableRequest {
    return {  };
  },
  encodeTo(_m: AuthDisableRequestInit, w: Writer): Writer {
    return w;
  },
  encode(m: AuthDisableRequestInit): Uint8Array {
    return encodeMessage(m, AuthDisableRequest.encodeTo);
  },
  decode(bytes: Uint8Array): AuthDisableRequest {
    return AuthDisableRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): AuthDisableRequest {
    if (end > r.len) throw new RangeError('truncated etcdserverpb.AuthDisableRequest');
    const m = AuthDisableRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        default:
          skipField(r, tag, []);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed etcdserverpb.AuthDisableRequest');
    return m;
  },
};

export interface AuthDisableResponse {
  header: ResponseHeader | undefined;
}

/** AuthDisableResponse as input to the encoder: omitted fields have their zero value. */
export interface AuthDisableResponseInit {
  header?: ResponseHeaderInit | undefined;
}

export const AuthDisableResponse: Codec<AuthDisableResponse, AuthDisableResponseInit> = {
  name: 'etcdserverpb.AuthDisableResponse',
  fields: { header: () => ResponseHeader },
  empty(): AuthDisableResponse {
    return { header: undefined };
  },
  encodeTo(m: AuthDisableResponseInit, w: Writer): Writer {
    if (m.header !== undefined) ResponseHeader.encodeTo(m.header, w.uint32(10).fork()).ldelim();
    return w;
  },
  encode(m: AuthDisableResponseInit): Uint8Array {
    return encodeMessage(m, AuthDisableResponse.encodeTo);
  },
  decode(bytes: Uint8Array): AuthDisableResponse {
    return AuthDisableResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): AuthDisableResponse {
    if (end > r.len) throw new RangeError('truncated etcdserverpb.AuthDisableResponse');
    const m = AuthDisableResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.header = ResponseHeader.decodeFrom(r, r.uint32() + r.pos);
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed etcdserverpb.AuthDisableResponse');
    return m;
  },
};

export interface AuthStatusRequest {
}

/** AuthStatusRequest as input to the encoder: omitted fields have their zero value. */
export interface AuthStatusRequestInit {
}

export const AuthStatusRequest: Codec<AuthStatusRequest, AuthStatusRequestInit> = {
  name: 'etcdserverpb.AuthStatusRequest',
  fields: {  },
  empty(): AuthStatusRequest {
    return {  };
  },
  encodeTo(_m: AuthStatusRequestInit, w: Writer): Writer {
    return w;
  },
  encode(m: AuthStatusRequestInit): Uint8Array {
    return encodeMessage(m, AuthStatusRequest.encodeTo);
  },
  decode(bytes: Uint8Array): AuthStatusRequest {
    return AuthStatusRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): AuthStatusRequest {
    if (end > r.len) throw new RangeError('truncated etcdserverpb.AuthStatusRequest');
    const m = AuthStatusRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        default:
          skipField(r, tag, []);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed etcdserverpb.AuthStatusRequest');
    return m;
  },
};

export interface AuthStatusResponse {
  header: ResponseHeader | undefined;
  enabled: boolean;
  authRevision: number;
}

/** AuthStatusResponse as input to the encoder: omitted fields have their zero value. */
export interface AuthStatusResponseInit {
  header?: ResponseHeaderInit | undefined;
  enabled?: boolean | undefined;
  authRevision?: number | undefined;
}

export const AuthStatusResponse: Codec<AuthStatusResponse, AuthStatusResponseInit> = {
  name: 'etcdserverpb.AuthStatusResponse',
  fields: { header: () => ResponseHeader, enabled: 'bool', authRevision: 'number' },
  empty(): AuthStatusResponse {
    return { header: undefined, enabled: false, authRevision: 0 };
  },
  encodeTo(m: AuthStatusResponseInit, w: Writer): Writer {
    if (m.header !== undefined) ResponseHeader.encodeTo(m.header, w.uint32(10).fork()).ldelim();
    if (m.enabled === true) w.uint32(16).bool(m.enabled);
    if (m.authRevision !== undefined && m.authRevision !== 0) writeNumber(w.uint32(24), m.authRevision);
    return w;
  },
  encode(m: AuthStatusResponseInit): Uint8Array {
    return encodeMessage(m, AuthStatusResponse.encodeTo);
  },
  decode(bytes: Uint8Array): AuthStatusResponse {
    return AuthStatusResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): AuthStatusResponse {
    if (end > r.len) throw new RangeError('truncated etcdserverpb.AuthStatusResponse');
    const m = AuthStatusResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.header = ResponseHeader.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 16:
          m.enabled = r.bool();
          break;
        case 24:
          m.authRevision = readUint64(r);
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed etcdserverpb.AuthStatusResponse');
    return m;
  },
};

export interface AuthenticateRequest {
  name: string;
  password: string;
}

/** AuthenticateRequest as input to the encoder: omitted fields have their zero value. */
export interface AuthenticateRequestInit {
  name?: string | undefined;
  password?: string | undefined;
}

export const AuthenticateRequest: Codec<AuthenticateRequest, AuthenticateRequestInit> = {
  name: 'etcdserverpb.AuthenticateRequest',
  fields: { name: 'string', password: 'string' },
  empty(): AuthenticateRequest {
    return { name: '', password: '' };
  },
  encodeTo(m: AuthenticateRequestInit, w: Writer): Writer {
    if (m.name !== undefined && m.name.length > 0) w.uint32(10).string(m.name);
    if (m.password !== undefined && m.password.length > 0) w.uint32(18).string(m.password);
    return w;
  },
  encode(m: AuthenticateRequestInit): Uint8Array {
    return encodeMessage(m, AuthenticateRequest.encodeTo);
  },
  decode(bytes: Uint8Array): AuthenticateRequest {
    return AuthenticateRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): AuthenticateRequest {
    if (end > r.len) throw new RangeError('truncated etcdserverpb.AuthenticateRequest');
    const m = AuthenticateRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.name = r.string();
          break;
        case 18:
          m.password = r.string();
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed etcdserverpb.AuthenticateRequest');
    return m;
  },
};

export interface AuthenticateResponse {
  header: ResponseHeader | undefined;
  token: string;
}

/** AuthenticateResponse as input to the encoder: omitted fields have their zero value. */
export interface AuthenticateResponseInit {
  header?: ResponseHeaderInit | undefined;
  token?: string | undefined;
}

export const AuthenticateResponse: Codec<AuthenticateResponse, AuthenticateResponseInit> = {
  name: 'etcdserverpb.AuthenticateResponse',
  fields: { header: () => ResponseHeader, token: 'string' },
  empty(): AuthenticateResponse {
    return { header: undefined, token: '' };
  },
  encodeTo(m: AuthenticateResponseInit, w: Writer): Writer {
    if (m.header !== undefined) ResponseHeader.encodeTo(m.header, w.uint32(10).fork()).ldelim();
    if (m.token !== undefined && m.token.length > 0) w.uint32(18).string(m.token);
    return w;
  },
  encode(m: AuthenticateResponseInit): Uint8Array {
    return encodeMessage(m, AuthenticateResponse.encodeTo);
  },
  decode(bytes: Uint8Array): AuthenticateResponse {
    return AuthenticateResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): AuthenticateResponse {
    if (end > r.len) throw new RangeError('truncated etcdserverpb.AuthenticateResponse');
    const m = AuthenticateResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.header = ResponseHeader.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 18:
          m.token = r.string();
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed etcdserverpb.AuthenticateResponse');
    return m;
  },
};

export interface AuthUserAddRequest {
  name: string;
  password: string;
  options: UserAddOptions | undefined;
  hashedPassword: string;
}

/** AuthUserAddRequest as input to the encoder: omitted fields have their zero value. */
export interface AuthUserAddRequestInit {
  name?: string | undefined;
  password?: string | undefined;
  options?: UserAddOptionsInit | undefined;
  hashedPassword?: string | undefined;
}

export const AuthUserAddRequest: Codec<AuthUserAddRequest, AuthUserAddRequestInit> = {
  name: 'etcdserverpb.AuthUserAddRequest',
  fields: { name: 'string', password: 'string', options: () => UserAddOptions, hashedPassword: 'string' },
  empty(): AuthUserAddRequest {
    return { name: '', password: '', options: undefined, hashedPassword: '' };
  },
  encodeTo(m: AuthUserAddRequestInit, w: Writer): Writer {
    if (m.name !== undefined && m.name.length > 0) w.uint32(10).string(m.name);
    if (m.password !== undefined && m.password.length > 0) w.uint32(18).string(m.password);
    if (m.options !== undefined) UserAddOptions.encodeTo(m.options, w.uint32(26).fork()).ldelim();
    if (m.hashedPassword !== undefined && m.hashedPassword.length > 0) w.uint32(34).string(m.hashedPassword);
    return w;
  },
  encode(m: AuthUserAddRequestInit): Uint8Array {
    return encodeMessage(m, AuthUserAddRequest.encodeTo);
  },
  decode(bytes: Uint8Array): AuthUserAddRequest {
    return AuthUserAddRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): AuthUserAddRequest {
    if (end > r.len) throw new RangeError('truncated etcdserverpb.AuthUserAddRequest');
    const m = AuthUserAddRequest.empty();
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
          m.options = UserAddOptions.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 34:
          m.hashedPassword = r.string();
          break;
        default:
          skipField(r, tag, [1,2,3,4]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed etcdserverpb.AuthUserAddRequest');
    return m;
  },
};

export interface AuthUserAddResponse {
  header: ResponseHeader | undefined;
}

/** AuthUserAddResponse as input to the encoder: omitted fields have their zero value. */
export interface AuthUserAddResponseInit {
  header?: ResponseHeaderInit | undefined;
}

export const AuthUserAddResponse: Codec<AuthUserAddResponse, AuthUserAddResponseInit> = {
  name: 'etcdserverpb.AuthUserAddResponse',
  fields: { header: () => ResponseHeader },
  empty(): AuthUserAddResponse {
    return { header: undefined };
  },
  encodeTo(m: AuthUserAddResponseInit, w: Writer): Writer {
    if (m.header !== undefined) ResponseHeader.encodeTo(m.header, w.uint32(10).fork()).ldelim();
    return w;
  },
  encode(m: AuthUserAddResponseInit): Uint8Array {
    return encodeMessage(m, AuthUserAddResponse.encodeTo);
  },
  decode(bytes: Uint8Array): AuthUserAddResponse {
    return AuthUserAddResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): AuthUserAddResponse {
    if (end > r.len) throw new RangeError('truncated etcdserverpb.AuthUserAddResponse');
    const m = AuthUserAddResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.header = ResponseHeader.decodeFrom(r, r.uint32() + r.pos);
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed etcdserverpb.AuthUserAddResponse');
    return m;
  },
};

export interface AuthUserGetRequest {
  name: string;
}

/** AuthUserGetRequest as input to the encoder: omitted fields have their zero value. */
export interface AuthUserGetRequestInit {
  name?: string | undefined;
}

export const AuthUserGetRequest: Codec<AuthUserGetRequest, AuthUserGetRequestInit> = {
  name: 'etcdserverpb.AuthUserGetRequest',
  fields: { name: 'string' },
  empty(): AuthUserGetRequest {
    return { name: '' };
  },
  encodeTo(m: AuthUserGetRequestInit, w: Writer): Writer {
    if (m.name !== undefined && m.name.length > 0) w.uint32(10).string(m.name);
    return w;
  },
  encode(m: AuthUserGetRequestInit): Uint8Array {
    return encodeMessage(m, AuthUserGetRequest.encodeTo);
  },
  decode(bytes: Uint8Array): AuthUserGetRequest {
    return AuthUserGetRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): AuthUserGetRequest {
    if (end > r.len) throw new RangeError('truncated etcdserverpb.AuthUserGetRequest');
    const m = AuthUserGetRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.name = r.string();
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed etcdserverpb.AuthUserGetRequest');
    return m;
  },
};

export interface AuthUserGetResponse {
  header: ResponseHeader | undefined;
  roles: string[];
}

/** AuthUserGetResponse as input to the encoder: omitted fields have their zero value. */
export interface AuthUserGetResponseInit {
  header?: ResponseHeaderInit | undefined;
  roles?: readonly string[] | undefined;
}

export const AuthUserGetResponse: Codec<AuthUserGetResponse, AuthUserGetResponseInit> = {
  name: 'etcdserverpb.AuthUserGetResponse',
  fields: { header: () => ResponseHeader, roles: ['string'] },
  empty(): AuthUserGetResponse {
    return { header: undefined, roles: [] };
  },
  encodeTo(m: AuthUserGetResponseInit, w: Writer): Writer {
    if (m.header !== undefined) ResponseHeader.encodeTo(m.header, w.uint32(10).fork()).ldelim();
    if (m.roles !== undefined) for (const v of m.roles) w.uint32(18).string(v);
    return w;
  },
  encode(m: AuthUserGetResponseInit): Uint8Array {
    return encodeMessage(m, AuthUserGetResponse.encodeTo);
  },
  decode(bytes: Uint8Array): AuthUserGetResponse {
    return AuthUserGetResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): AuthUserGetResponse {
    if (end > r.len) throw new RangeError('truncated etcdserverpb.AuthUserGetResponse');
    const m = AuthUserGetResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.header = ResponseHeader.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 18:
          m.roles.push(r.string());
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed etcdserverpb.AuthUserGetResponse');
    return m;
  },
};

export interface AuthUserListRequest {
}

/** AuthUserListRequest as input to the encoder: omitted fields have their zero value. */
export interface AuthUserListRequestInit {
}

export const AuthUserListRequest: Codec<AuthUserListRequest, AuthUserListRequestInit> = {
  name: 'etcdserverpb.AuthUserListRequest',
  fields: {  },
  empty(): AuthUserListRequest {
    return {  };
  },
  encodeTo(_m: AuthUserListRequestInit, w: Writer): Writer {
    return w;
  },
  encode(m: AuthUserListRequestInit): Uint8Array {
    return encodeMessage(m, AuthUserListRequest.encodeTo);
  },
  decode(bytes: Uint8Array): AuthUserListRequest {
    return AuthUserListRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): AuthUserListRequest {
    if (end > r.len) throw new RangeError('truncated etcdserverpb.AuthUserListRequest');
    const m = AuthUserListRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        default:
          skipField(r, tag, []);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed etcdserverpb.AuthUserListRequest');
    return m;
  },
};

export interface AuthUserListResponse {
  header: ResponseHeader | undefined;
  users: string[];
}

/** AuthUserListResponse as input to the encoder: omitted fields have their zero value. */
export interface AuthUserListResponseInit {
  header?: ResponseHeaderInit | undefined;
  users?: readonly string[] | undefined;
}

export const AuthUserListResponse: Codec<AuthUserListResponse, AuthUserListResponseInit> = {
  name: 'etcdserverpb.AuthUserListResponse',
  fields: { header: () => ResponseHeader, users: ['string'] },
  empty(): AuthUserListResponse {
    return { header: undefined, users: [] };
  },
  encodeTo(m: AuthUserListResponseInit, w: Writer): Writer {
    if (m.header !== undefined) ResponseHeader.encodeTo(m.header, w.uint32(10).fork()).ldelim();
    if (m.users !== undefined) for (const v of m.users) w.uint32(18).string(v);
    return w;
  },
  encode(m: AuthUserListResponseInit): Uint8Array {
    return encodeMessage(m, AuthUserListResponse.encodeTo);
  },
  decode(bytes: Uint8Array): AuthUserListResponse {
    return AuthUserListResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): AuthUserListResponse {
    if (end > r.len) throw new RangeError('truncated etcdserverpb.AuthUserListResponse');
    const m = AuthUserListResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.header = ResponseHeader.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 18:
          m.users.push(r.string());
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed etcdserverpb.AuthUserListResponse');
    return m;
  },
};

export interface AuthUserDeleteRequest {
  name: string;
}

/** AuthUserDeleteRequest as input to the encoder: omitted fields have their zero value. */
export interface AuthUserDeleteRequestInit {
  name?: string | undefined;
}

export const AuthUserDeleteRequest: Codec<AuthUserDeleteRequest, AuthUserDeleteRequestInit> = {
  name: 'etcdserverpb.AuthUserDeleteRequest',
  fields: { name: 'string' },
  empty(): AuthUserDeleteRequest {
    return { name: '' };
  },
  encodeTo(m: AuthUserDeleteRequestInit, w: Writer): Writer {
    if (m.name !== undefined && m.name.length > 0) w.uint32(10).string(m.name);
    return w;
  },
  encode(m: AuthUserDeleteRequestInit): Uint8Array {
    return encodeMessage(m, AuthUserDeleteRequest.encodeTo);
  },
  decode(bytes: Uint8Array): AuthUserDeleteRequest {
    return AuthUserDeleteRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): AuthUserDeleteRequest {
    if (end > r.len) throw new RangeError('truncated etcdserverpb.AuthUserDeleteRequest');
    const m = AuthUserDeleteRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.name = r.string();
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed etcdserverpb.AuthUserDeleteRequest');
    return m;
  },
};

export interface AuthUserDeleteResponse {
  header: ResponseHeader | undefined;
}

/** AuthUserDeleteResponse as input to the encoder: omitted fields have their zero value. */
export interface AuthUserDeleteResponseInit {
  header?: ResponseHeaderInit | undefined;
}

export const AuthUserDeleteResponse: Codec<AuthUserDeleteResponse, AuthUserDeleteResponseInit> = {
  name: 'etcdserverpb.AuthUserDeleteResponse',
  fields: { header: () => ResponseHeader },
  empty(): AuthUserDeleteResponse {
    return { header: undefined };
  },
  encodeTo(m: AuthUserDeleteResponseInit, w: Writer): Writer {
    if (m.header !== undefined) ResponseHeader.encodeTo(m.header, w.uint32(10).fork()).ldelim();
    return w;
  },
  encode(m: AuthUserDeleteResponseInit): Uint8Array {
    return encodeMessage(m, AuthUserDeleteResponse.encodeTo);
  },
  decode(bytes: Uint8Array): AuthUserDeleteResponse {
    return AuthUserDeleteResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): AuthUserDeleteResponse {
    if (end > r.len) throw new RangeError('truncated etcdserverpb.AuthUserDeleteResponse');
    const m = AuthUserDeleteResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.header = ResponseHeader.decodeFrom(r, r.uint32() + r.pos);
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed etcdserverpb.AuthUserDeleteResponse');
    return m;
  },
};

export interface AuthUserChangePasswordRequest {
  name: string;
  password: string;
  hashedPassword: string;
}

/** AuthUserChangePasswordRequest as input to the encoder: omitted fields have their zero value. */
export interface AuthUserChangePasswordRequestInit {
  name?: string | undefined;
  password?: string | undefined;
  hashedPassword?: string | undefined;
}

export const AuthUserChangePasswordRequest: Codec<AuthUserChangePasswordRequest, AuthUserChangePasswordRequestInit> = {
  name: 'etcdserverpb.AuthUserChangePasswordRequest',
  fields: { name: 'string', password: 'string', hashedPassword: 'string' },
  empty(): AuthUserChangePasswordRequest {
    return { name: '', password: '', hashedPassword: '' };
  },
  encodeTo(m: AuthUserChangePasswordRequestInit, w: Writer): Writer {
    if (m.name !== undefined && m.name.length > 0) w.uint32(10).string(m.name);
    if (m.password !== undefined && m.password.length > 0) w.uint32(18).string(m.password);
    if (m.hashedPassword !== undefined && m.hashedPassword.length > 0) w.uint32(26).string(m.hashedPassword);
    return w;
  },
  encode(m: AuthUserChangePasswordRequestInit): Uint8Array {
    return encodeMessage(m, AuthUserChangePasswordRequest.encodeTo);
  },
  decode(bytes: Uint8Array): AuthUserChangePasswordRequest {
    return AuthUserChangePasswordRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): AuthUserChangePasswordRequest {
    if (end > r.len) throw new RangeError('truncated etcdserverpb.AuthUserChangePasswordRequest');
    const m = AuthUserChangePasswordRequest.empty();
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
          m.hashedPassword = r.string();
          break;
        default:
          skipField(r, tag, [1,2,3]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed etcdserverpb.AuthUserChangePasswordRequest');
    return m;
  },
};

export interface AuthUserChangePasswordResponse {
  header: ResponseHeader | undefined;
}

/** AuthUserChangePasswordResponse as input to the encoder: omitted fields have their zero value. */
export interface AuthUserChangePasswordResponseInit {
  header?: ResponseHeaderInit | undefined;
}

export const AuthUserChangePasswordResponse: Codec<AuthUserChangePasswordResponse, AuthUserChangePasswordResponseInit> = {
  name: 'etcdserverpb.AuthUserChangePasswordResponse',
  fields: { header: () => ResponseHeader },
  empty(): AuthUserChangePasswordResponse {
    return { header: undefined };
  },
  encodeTo(m: AuthUserChangePasswordResponseInit, w: Writer): Writer {
    if (m.header !== undefined) ResponseHeader.encodeTo(m.header, w.uint32(10).fork()).ldelim();
    return w;
  },
  encode(m: AuthUserChangePasswordResponseInit): Uint8Array {
    return encodeMessage(m, AuthUserChangePasswordResponse.encodeTo);
  },
  decode(bytes: Uint8Array): AuthUserChangePasswordResponse {
    return AuthUserChangePasswordResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): AuthUserChangePasswordResponse {
    if (end > r.len) throw new RangeError('truncated etcdserverpb.AuthUserChangePasswordResponse');
    const m = AuthUserChangePasswordResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.header = ResponseHeader.decodeFrom(r, r.uint32() + r.pos);
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed etcdserverpb.AuthUserChangePasswordResponse');
    return m;
  },
};

export interface AuthUserGrantRoleRequest {
  user: string;
  role: string;
}

/** AuthUserGrantRoleRequest as input to the encoder: omitted fields have their zero value. */
export interface AuthUserGrantRoleRequestInit {
  user?: string | undefined;
  role?: string | undefined;
}

export const AuthUserGrantRoleRequest: Codec<AuthUserGrantRoleRequest, AuthUserGrantRoleRequestInit> = {
  name: 'etcdserverpb.AuthUserGrantRoleRequest',
  fields: { user: 'string', role: 'string' },
  empty(): AuthUserGrantRoleRequest {
    return { user: '', role: '' };
  },
  encodeTo(m: AuthUserGrantRoleRequestInit, w: Writer): Writer {
    if (m.user !== undefined && m.user.length > 0) w.uint32(10).string(m.user);
    if (m.role !== undefined && m.role.length > 0) w.uint32(18).string(m.role);
    return w;
  },
  encode(m: AuthUserGrantRoleRequestInit): Uint8Array {
    return encodeMessage(m, AuthUserGrantRoleRequest.encodeTo);
  },
  decode(bytes: Uint8Array): AuthUserGrantRoleRequest {
    return AuthUserGrantRoleRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): AuthUserGrantRoleRequest {
    if (end > r.len) throw new RangeError('truncated etcdserverpb.AuthUserGrantRoleRequest');
    const m = AuthUserGrantRoleRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.user = r.string();
          break;
        case 18:
          m.role = r.string();
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed etcdserverpb.AuthUserGrantRoleRequest');
    return m;
  },
};

export interface AuthUserGrantRoleResponse {
  header: ResponseHeader | undefined;
}

/** AuthUserGrantRoleResponse as input to the encoder: omitted fields have their zero value. */
export interface AuthUserGrantRoleResponseInit {
  header?: ResponseHeaderInit | undefined;
}

export const AuthUserGrantRoleResponse: Codec<AuthUserGrantRoleResponse, AuthUserGrantRoleResponseInit> = {
  name: 'etcdserverpb.AuthUserGrantRoleResponse',
  fields: { header: () => ResponseHeader },
  empty(): AuthUserGrantRoleResponse {
    return { header: undefined };
  },
  encodeTo(m: AuthUserGrantRoleResponseInit, w: Writer): Writer {
    if (m.header !== undefined) ResponseHeader.encodeTo(m.header, w.uint32(10).fork()).ldelim();
    return w;
  },
  encode(m: AuthUserGrantRoleResponseInit): Uint8Array {
    return encodeMessage(m, AuthUserGrantRoleResponse.encodeTo);
  },
  decode(bytes: Uint8Array): AuthUserGrantRoleResponse {
    return AuthUserGrantRoleResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): AuthUserGrantRoleResponse {
    if (end > r.len) throw new RangeError('truncated etcdserverpb.AuthUserGrantRoleResponse');
    const m = AuthUserGrantRoleResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.header = ResponseHeader.decodeFrom(r, r.uint32() + r.pos);
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed etcdserverpb.AuthUserGrantRoleResponse');
    return m;
  },
};

export interface AuthUserRevokeRoleRequest {
  name: string;
  role: string;
}

/** AuthUserRevokeRoleRequest as input to the encoder: omitted fields have their zero value. */
export interface AuthUserRevokeRoleRequestInit {
  name?: string | undefined;
  role?: string | undefined;
}

export const AuthUserRevokeRoleRequest: Codec<AuthUserRevokeRoleRequest, AuthUserRevokeRoleRequestInit> = {
  name: 'etcdserverpb.AuthUserRevokeRoleRequest',
  fields: { name: 'string', role: 'string' },
  empty(): AuthUserRevokeRoleRequest {
    return { name: '', role: '' };
  },
  encodeTo(m: AuthUserRevokeRoleRequestInit, w: Writer): Writer {
    if (m.name !== undefined && m.name.length > 0) w.uint32(10).string(m.name);
    if (m.role !== undefined && m.role.length > 0) w.uint32(18).string(m.role);
    return w;
  },
  encode(m: AuthUserRevokeRoleRequestInit): Uint8Array {
    return encodeMessage(m, AuthUserRevokeRoleRequest.encodeTo);
  },
  decode(bytes: Uint8Array): AuthUserRevokeRoleRequest {
    return AuthUserRevokeRoleRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): AuthUserRevokeRoleRequest {
    if (end > r.len) throw new RangeError('truncated etcdserverpb.AuthUserRevokeRoleRequest');
    const m = AuthUserRevokeRoleRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.name = r.string();
          break;
        case 18:
          m.role = r.string();
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed etcdserverpb.AuthUserRevokeRoleRequest');
    return m;
  },
};

export interface AuthUserRevokeRoleResponse {
  header: ResponseHeader | undefined;
}

/** AuthUserRevokeRoleResponse as input to the encoder: omitted fields have their zero value. */
export interface AuthUserRevokeRoleResponseInit {
  header?: ResponseHeaderInit | undefined;
}

export const AuthUserRevokeRoleResponse: Codec<AuthUserRevokeRoleResponse, AuthUserRevokeRoleResponseInit> = {
  name: 'etcdserverpb.AuthUserRevokeRoleResponse',
  fields: { header: () => ResponseHeader },
  empty(): AuthUserRevokeRoleResponse {
    return { header: undefined };
  },
  encodeTo(m: AuthUserRevokeRoleResponseInit, w: Writer): Writer {
    if (m.header !== undefined) ResponseHeader.encodeTo(m.header, w.uint32(10).fork()).ldelim();
    return w;
  },
  encode(m: AuthUserRevokeRoleResponseInit): Uint8Array {
    return encodeMessage(m, AuthUserRevokeRoleResponse.encodeTo);
  },
  decode(bytes: Uint8Array): AuthUserRevokeRoleResponse {
    return AuthUserRevokeRoleResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): AuthUserRevokeRoleResponse {
    if (end > r.len) throw new RangeError('truncated etcdserverpb.AuthUserRevokeRoleResponse');
    const m = AuthUserRevokeRoleResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.header = ResponseHeader.decodeFrom(r, r.uint32() + r.pos);
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed etcdserverpb.AuthUserRevokeRoleResponse');
    return m;
  },
};

export interface AuthRoleAddRequest {
  name: string;
}

/** AuthRoleAddRequest as input to the encoder: omitted fields have their zero value. */
export interface AuthRoleAddRequestInit {
  name?: string | undefined;
}

export const AuthRoleAddRequest: Codec<AuthRoleAddRequest, AuthRoleAddRequestInit> = {
  name: 'etcdserverpb.AuthRoleAddRequest',
  fields: { name: 'string' },
  empty(): AuthRoleAddRequest {
    return { name: '' };
  },
  encodeTo(m: AuthRoleAddRequestInit, w: Writer): Writer {
    if (m.name !== undefined && m.name.length > 0) w.uint32(10).string(m.name);
    return w;
  },
  encode(m: AuthRoleAddRequestInit): Uint8Array {
    return encodeMessage(m, AuthRoleAddRequest.encodeTo);
  },
  decode(bytes: Uint8Array): AuthRoleAddRequest {
    return AuthRoleAddRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): AuthRoleAddRequest {
    if (end > r.len) throw new RangeError('truncated etcdserverpb.AuthRoleAddRequest');
    const m = AuthRoleAddRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.name = r.string();
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed etcdserverpb.AuthRoleAddRequest');
    return m;
  },
};

export interface AuthRoleAddResponse {
  header: ResponseHeader | undefined;
}

/** AuthRoleAddResponse as input to the encoder: omitted fields have their zero value. */
export interface AuthRoleAddResponseInit {
  header?: ResponseHeaderInit | undefined;
}

export const AuthRoleAddResponse: Codec<AuthRoleAddResponse, AuthRoleAddResponseInit> = {
  name: 'etcdserverpb.AuthRoleAddResponse',
  fields: { header: () => ResponseHeader },
  empty(): AuthRoleAddResponse {
    return { header: undefined };
  },
  encodeTo(m: AuthRoleAddResponseInit, w: Writer): Writer {
    if (m.header !== undefined) ResponseHeader.encodeTo(m.header, w.uint32(10).fork()).ldelim();
    return w;
  },
  encode(m: AuthRoleAddResponseInit): Uint8Array {
    return encodeMessage(m, AuthRoleAddResponse.encodeTo);
  },
  decode(bytes: Uint8Array): AuthRoleAddResponse {
    return AuthRoleAddResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): AuthRoleAddResponse {
    if (end > r.len) throw new RangeError('truncated etcdserverpb.AuthRoleAddResponse');
    const m = AuthRoleAddResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.header = ResponseHeader.decodeFrom(r, r.uint32() + r.pos);
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed etcdserverpb.AuthRoleAddResponse');
    return m;
  },
};

export interface AuthRoleGetRequest {
  role: string;
}

/** AuthRoleGetRequest as input to the encoder: omitted fields have their zero value. */
export interface AuthRoleGetRequestInit {
  role?: string | undefined;
}

export const AuthRoleGetRequest: Codec<AuthRoleGetRequest, AuthRoleGetRequestInit> = {
  name: 'etcdserverpb.AuthRoleGetRequest',
  fields: { role: 'string' },
  empty(): AuthRoleGetRequest {
    return { role: '' };
  },
  encodeTo(m: AuthRoleGetRequestInit, w: Writer): Writer {
    if (m.role !== undefined && m.role.length > 0) w.uint32(10).string(m.role);
    return w;
  },
  encode(m: AuthRoleGetRequestInit): Uint8Array {
    return encodeMessage(m, AuthRoleGetRequest.encodeTo);
  },
  decode(bytes: Uint8Array): AuthRoleGetRequest {
    return AuthRoleGetRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): AuthRoleGetRequest {
    if (end > r.len) throw new RangeError('truncated etcdserverpb.AuthRoleGetRequest');
    const m = AuthRoleGetRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.role = r.string();
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed etcdserverpb.AuthRoleGetRequest');
    return m;
  },
};

export interface AuthRoleGetResponse {
  header: ResponseHeader | undefined;
  perm: Permission[];
}

/** AuthRoleGetResponse as input to the encoder: omitted fields have their zero value. */
export interface AuthRoleGetResponseInit {
  header?: ResponseHeaderInit | undefined;
  perm?: readonly PermissionInit[] | undefined;
}

export const AuthRoleGetResponse: Codec<AuthRoleGetResponse, AuthRoleGetResponseInit> = {
  name: 'etcdserverpb.AuthRoleGetResponse',
  fields: { header: () => ResponseHeader, perm: [() => Permission] },
  empty(): AuthRoleGetResponse {
    return { header: undefined, perm: [] };
  },
  encodeTo(m: AuthRoleGetResponseInit, w: Writer): Writer {
    if (m.header !== undefined) ResponseHeader.encodeTo(m.header, w.uint32(10).fork()).ldelim();
    if (m.perm !== undefined) for (const v of m.perm) Permission.encodeTo(v, w.uint32(18).fork()).ldelim();
    return w;
  },
  encode(m: AuthRoleGetResponseInit): Uint8Array {
    return encodeMessage(m, AuthRoleGetResponse.encodeTo);
  },
  decode(bytes: Uint8Array): AuthRoleGetResponse {
    return AuthRoleGetResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): AuthRoleGetResponse {
    if (end > r.len) throw new RangeError('truncated etcdserverpb.AuthRoleGetResponse');
    const m = AuthRoleGetResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.header = ResponseHeader.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 18:
          m.perm.push(Permission.decodeFrom(r, r.uint32() + r.pos));
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed etcdserverpb.AuthRoleGetResponse');
    return m;
  },
};

export interface AuthRoleListRequest {
}

/** AuthRoleListRequest as input to the encoder: omitted fields have their zero value. */
export interface AuthRoleListRequestInit {
}

export const AuthRoleListRequest: Codec<AuthRoleListRequest, AuthRoleListRequestInit> = {
  name: 'etcdserverpb.AuthRoleListRequest',
  fields: {  },
  empty(): AuthRoleListRequest {
    return {  };
  },
  encodeTo(_m: AuthRoleListRequestInit, w: Writer): Writer {
    return w;
  },
  encode(m: AuthRoleListRequestInit): Uint8Array {
    return encodeMessage(m, AuthRoleListRequest.encodeTo);
  },
  decode(bytes: Uint8Array): AuthRoleListRequest {
    return AuthRoleListRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): AuthRoleListRequest {
    if (end > r.len) throw new RangeError('truncated etcdserverpb.AuthRoleListRequest');
    const m = AuthRoleListRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        default:
          skipField(r, tag, []);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed etcdserverpb.AuthRoleListRequest');
    return m;
  },
};

export interface AuthRoleListResponse {
  header: ResponseHeader | undefined;
  roles: string[];
}

/** AuthRoleListResponse as input to the encoder: omitted fields have their zero value. */
export interface AuthRoleListResponseInit {
  header?: ResponseHeaderInit | undefined;
  roles?: readonly string[] | undefined;
}

export const AuthRoleListResponse: Codec<AuthRoleListResponse, AuthRoleListResponseInit> = {
  name: 'etcdserverpb.AuthRoleListResponse',
  fields: { header: () => ResponseHeader, roles: ['string'] },
  empty(): AuthRoleListResponse {
    return { header: undefined, roles: [] };
  },
  encodeTo(m: AuthRoleListResponseInit, w: Writer): Writer {
    if (m.header !== undefined) ResponseHeader.encodeTo(m.header, w.uint32(10).fork()).ldelim();
    if (m.roles !== undefined) for (const v of m.roles) w.uint32(18).string(v);
    return w;
  },
  encode(m: AuthRoleListResponseInit): Uint8Array {
    return encodeMessage(m, AuthRoleListResponse.encodeTo);
  },
  decode(bytes: Uint8Array): AuthRoleListResponse {
    return AuthRoleListResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): AuthRoleListResponse {
    if (end > r.len) throw new RangeError('truncated etcdserverpb.AuthRoleListResponse');
    const m = AuthRoleListResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.header = ResponseHeader.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 18:
          m.roles.push(r.string());
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed etcdserverpb.AuthRoleListResponse');
    return m;
  },
};

export interface AuthRoleDeleteRequest {
  role: string;
}

/** AuthRoleDeleteRequest as input to the encoder: omitted fields have their zero value. */
export interface AuthRoleDeleteRequestInit {
  role?: string | undefined;
}

export const AuthRoleDeleteRequest: Codec<AuthRoleDeleteRequest, AuthRoleDeleteRequestInit> = {
  name: 'etcdserverpb.AuthRoleDeleteRequest',
  fields: { role: 'string' },
  empty(): AuthRoleDeleteRequest {
    return { role: '' };
  },
  encodeTo(m: AuthRoleDeleteRequestInit, w: Writer): Writer {
    if (m.role !== undefined && m.role.length > 0) w.uint32(10).string(m.role);
    return w;
  },
  encode(m: AuthRoleDeleteRequestInit): Uint8Array {
    return encodeMessage(m, AuthRoleDeleteRequest.encodeTo);
  },
  decode(bytes: Uint8Array): AuthRoleDeleteRequest {
    return AuthRoleDeleteRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): AuthRoleDeleteRequest {
    if (end > r.len) throw new RangeError('truncated etcdserverpb.AuthRoleDeleteRequest');
    const m = AuthRoleDeleteRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.role = r.string();
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed etcdserverpb.AuthRoleDeleteRequest');
    return m;
  },
};

export interface AuthRoleDeleteResponse {
  header: ResponseHeader | undefined;
}

/** AuthRoleDeleteResponse as input to the encoder: omitted fields have their zero value. */
export interface AuthRoleDeleteResponseInit {
  header?: ResponseHeaderInit | undefined;
}

export const AuthRoleDeleteResponse: Codec<AuthRoleDeleteResponse, AuthRoleDeleteResponseInit> = {
  name: 'etcdserverpb.AuthRoleDeleteResponse',
  fields: { header: () => ResponseHeader },
  empty(): AuthRoleDeleteResponse {
    return { header: undefined };
  },
  encodeTo(m: AuthRoleDeleteResponseInit, w: Writer): Writer {
    if (m.header !== undefined) ResponseHeader.encodeTo(m.header, w.uint32(10).fork()).ldelim();
    return w;
  },
  encode(m: AuthRoleDeleteResponseInit): Uint8Array {
    return encodeMessage(m, AuthRoleDeleteResponse.encodeTo);
  },
  decode(bytes: Uint8Array): AuthRoleDeleteResponse {
    return AuthRoleDeleteResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): AuthRoleDeleteResponse {
    if (end > r.len) throw new RangeError('truncated etcdserverpb.AuthRoleDeleteResponse');
    const m = AuthRoleDeleteResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.header = ResponseHeader.decodeFrom(r, r.uint32() + r.pos);
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed etcdserverpb.AuthRoleDeleteResponse');
    return m;
  },
};

export interface AuthRoleGrantPermissionRequest {
  name: string;
  perm: Permission | undefined;
}

/** AuthRoleGrantPermissionRequest as input to the encoder: omitted fields have their zero value. */
export interface AuthRoleGrantPermissionRequestInit {
  name?: string | undefined;
  perm?: PermissionInit | undefined;
}

export const AuthRoleGrantPermissionRequest: Codec<AuthRoleGrantPermissionRequest, AuthRoleGrantPermissionRequestInit> = {
  name: 'etcdserverpb.AuthRoleGrantPermissionRequest',
  fields: { name: 'string', perm: () => Permission },
  empty(): AuthRoleGrantPermissionRequest {
    return { name: '', perm: undefined };
  },
  encodeTo(m: AuthRoleGrantPermissionRequestInit, w: Writer): Writer {
    if (m.name !== undefined && m.name.length > 0) w.uint32(10).string(m.name);
    if (m.perm !== undefined) Permission.encodeTo(m.perm, w.uint32(18).fork()).ldelim();
    return w;
  },
  encode(m: AuthRoleGrantPermissionRequestInit): Uint8Array {
    return encodeMessage(m, AuthRoleGrantPermissionRequest.encodeTo);
  },
  decode(bytes: Uint8Array): AuthRoleGrantPermissionRequest {
    return AuthRoleGrantPermissionRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): AuthRoleGrantPermissionRequest {
    if (end > r.len) throw new RangeError('truncated etcdserverpb.AuthRoleGrantPermissionRequest');
    const m = AuthRoleGrantPermissionRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.name = r.string();
          break;
        case 18:
          m.perm = Permission.decodeFrom(r, r.uint32() + r.pos);
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed etcdserverpb.AuthRoleGrantPermissionRequest');
    return m;
  },
};

export interface AuthRoleGrantPermissionResponse {
  header: ResponseHeader | undefined;
}

/** AuthRoleGrantPermissionResponse as input to the encoder: omitted fields have their zero value. */
export interface AuthRoleGrantPermissionResponseInit {
  header?: ResponseHeaderInit | undefined;
}

export const AuthRoleGrantPermissionResponse: Codec<AuthRoleGrantPermissionResponse, AuthRoleGrantPermissionResponseInit> = {
  name: 'etcdserverpb.AuthRoleGrantPermissionResponse',
  fields: { header: () => ResponseHeader },
  empty(): AuthRoleGrantPermissionResponse {
    return { header: undefined };
  },
  encodeTo(m: AuthRoleGrantPermissionResponseInit, w: Writer): Writer {
    if (m.header !== undefined) ResponseHeader.encodeTo(m.header, w.uint32(10).fork()).ldelim();
    return w;
  },
  encode(m: AuthRoleGrantPermissionResponseInit): Uint8Array {
    return encodeMessage(m, AuthRoleGrantPermissionResponse.encodeTo);
  },
  decode(bytes: Uint8Array): AuthRoleGrantPermissionResponse {
    return AuthRoleGrantPermissionResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): AuthRoleGrantPermissionResponse {
    if (end > r.len) throw new RangeError('truncated etcdserverpb.AuthRoleGrantPermissionResponse');
    const m = AuthRoleGrantPermissionResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.header = ResponseHeader.decodeFrom(r, r.uint32() + r.pos);
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed etcdserverpb.AuthRoleGrantPermissionResponse');
    return m;
  },
};

export interface AuthRoleRevokePermissionRequest {
  role: string;
  key: Uint8Array;
  rangeEnd: Uint8Array;
}

/** AuthRoleRevokePermissionRequest as input to the encoder: omitted fields have their zero value. */
export interface AuthRoleRevokePermissionRequestInit {
  role?: string | undefined;
  key?: Uint8Array | undefined;
  rangeEnd?: Uint8Array | undefined;
}

export const AuthRoleRevokePermissionRequest: Codec<AuthRoleRevokePermissionRequest, AuthRoleRevokePermissionRequestInit> = {
  name: 'etcdserverpb.AuthRoleRevokePermissionRequest',
  fields: { role: 'string', key: 'bytes', rangeEnd: 'bytes' },
  empty(): AuthRoleRevokePermissionRequest {
    return { role: '', key: EMPTY, rangeEnd: EMPTY };
  },
  encodeTo(m: AuthRoleRevokePermissionRequestInit, w: Writer): Writer {
    if (m.role !== undefined && m.role.length > 0) w.uint32(10).string(m.role);
    if (m.key !== undefined && m.key.length > 0) w.uint32(18).bytes(m.key);
    if (m.rangeEnd !== undefined && m.rangeEnd.length > 0) w.uint32(26).bytes(m.rangeEnd);
    return w;
  },
  encode(m: AuthRoleRevokePermissionRequestInit): Uint8Array {
    return encodeMessage(m, AuthRoleRevokePermissionRequest.encodeTo);
  },
  decode(bytes: Uint8Array): AuthRoleRevokePermissionRequest {
    return AuthRoleRevokePermissionRequest.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): AuthRoleRevokePermissionRequest {
    if (end > r.len) throw new RangeError('truncated etcdserverpb.AuthRoleRevokePermissionRequest');
    const m = AuthRoleRevokePermissionRequest.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.role = r.string();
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
    if (r.pos !== end) throw new RangeError('malformed etcdserverpb.AuthRoleRevokePermissionRequest');
    return m;
  },
};

export interface AuthRoleRevokePermissionResponse {
  header: ResponseHeader | undefined;
}

/** AuthRoleRevokePermissionResponse as input to the encoder: omitted fields have their zero value. */
export interface AuthRoleRevokePermissionResponseInit {
  header?: ResponseHeaderInit | undefined;
}

export const AuthRoleRevokePermissionResponse: Codec<AuthRoleRevokePermissionResponse, AuthRoleRevokePermissionResponseInit> = {
  name: 'etcdserverpb.AuthRoleRevokePermissionResponse',
  fields: { header: () => ResponseHeader },
  empty(): AuthRoleRevokePermissionResponse {
    return { header: undefined };
  },
  encodeTo(m: AuthRoleRevokePermissionResponseInit, w: Writer): Writer {
    if (m.header !== undefined) ResponseHeader.encodeTo(m.header, w.uint32(10).fork()).ldelim();
    return w;
  },
  encode(m: AuthRoleRevokePermissionResponseInit): Uint8Array {
    return encodeMessage(m, AuthRoleRevokePermissionResponse.encodeTo);
  },
  decode(bytes: Uint8Array): AuthRoleRevokePermissionResponse {
    return AuthRoleRevokePermissionResponse.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): AuthRoleRevokePermissionResponse {
    if (end > r.len) throw new RangeError('truncated etcdserverpb.AuthRoleRevokePermissionResponse');
    const m = AuthRoleRevokePermissionResponse.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.header = ResponseHeader.decodeFrom(r, r.uint32() + r.pos);
          break;
        default:
          skipField(r, tag, [1]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed etcdserverpb.AuthRoleRevokePermissionResponse');
    return m;
  },
};

/** Methods of etcdserverpb.Auth. */
export const AuthService = {
  authEnable: {
    path: '/etcdserverpb.Auth/AuthEnable',
    request: AuthEnableRequest,
    response: AuthEnableResponse,
    requestStream: false,
    responseStream: false,
  },
  authDisable: {
    path: '/etcdserverpb.Auth/AuthDisable',
    request: AuthDisableRequest,
    response: AuthDisableResponse,
    requestStream: false,
    responseStream: false,
  },
  authStatus: {
    path: '/etcdserverpb.Auth/AuthStatus',
    request: AuthStatusRequest,
    response: AuthStatusResponse,
    requestStream: false,
    responseStream: false,
  },
  authenticate: {
    path: '/etcdserverpb.Auth/Authenticate',
    request: AuthenticateRequest,
    response: AuthenticateResponse,
    requestStream: false,
    responseStream: false,
  },
  userAdd: {
    path: '/etcdserverpb.Auth/UserAdd',
    request: AuthUserAddRequest,
    response: AuthUserAddResponse,
    requestStream: false,
    responseStream: false,
  },
  userGet: {
    path: '/etcdserverpb.Auth/UserGet',
    request: AuthUserGetRequest,
    response: AuthUserGetResponse,
    requestStream: false,
    responseStream: false,
  },
  userList: {
    path: '/etcdserverpb.Auth/UserList',
    request: AuthUserListRequest,
    response: AuthUserListResponse,
    requestStream: false,
    responseStream: false,
  },
  userDelete: {
    path: '/etcdserverpb.Auth/UserDelete',
    request: AuthUserDeleteRequest,
    response: AuthUserDeleteResponse,
    requestStream: false,
    responseStream: false,
  },
  userChangePassword: {
    path: '/etcdserverpb.Auth/UserChangePassword',
    request: AuthUserChangePasswordRequest,
    response: AuthUserChangePasswordResponse,
    requestStream: false,
    responseStream: false,
  },
  userGrantRole: {
    path: '/etcdserverpb.Auth/UserGrantRole',
    request: AuthUserGrantRoleRequest,
    response: AuthUserGrantRoleResponse,
    requestStream: false,
    responseStream: false,
  },
  userRevokeRole: {
    path: '/etcdserverpb.Auth/UserRevokeRole',
    request: AuthUserRevokeRoleRequest,
    response: AuthUserRevokeRoleResponse,
    requestStream: false,
    responseStream: false,
  },
  roleAdd: {
    path: '/etcdserverpb.Auth/RoleAdd',
    request: AuthRoleAddRequest,
    response: AuthRoleAddResponse,
    requestStream: false,
    responseStream: false,
  },
  roleGet: {
    path: '/etcdserverpb.Auth/RoleGet',
    request: AuthRoleGetRequest,
    response: AuthRoleGetResponse,
    requestStream: false,
    responseStream: false,
  },
  roleList: {
    path: '/etcdserverpb.Auth/RoleList',
    request: AuthRoleListRequest,
    response: AuthRoleListResponse,
    requestStream: false,
    responseStream: false,
  },
  roleDelete: {
    path: '/etcdserverpb.Auth/RoleDelete',
    request: AuthRoleDeleteRequest,
    response: AuthRoleDeleteResponse,
    requestStream: false,
    responseStream: false,
  },
  roleGrantPermission: {
    path: '/etcdserverpb.Auth/RoleGrantPermission',
    request: AuthRoleGrantPermissionRequest,
    response: AuthRoleGrantPermissionResponse,
    requestStream: false,
    responseStream: false,
  },
  roleRevokePermission: {
    path: '/etcdserverpb.Auth/RoleRevokePermission',
    request: AuthRoleRevokePermissionRequest,
    response: AuthRoleRevokePermissionResponse,
    requestStream: false,
    responseStream: false,
  },
} as const;
