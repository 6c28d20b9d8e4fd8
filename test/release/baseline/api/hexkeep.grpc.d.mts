import * as grpc from "@grpc/grpc-js";
import { default as protobuf_2 } from "protobufjs/minimal.js";
declare const AlarmAction: {
    readonly GET: 0;
    readonly ACTIVATE: 1;
    readonly DEACTIVATE: 2;
};
declare type AlarmAction = (typeof AlarmAction)[keyof typeof AlarmAction];
declare interface AlarmMember {
    memberID: bigint;
    alarm: AlarmType;
}
declare const AlarmMember: Codec<AlarmMember, AlarmMemberInit>;
declare interface AlarmMemberInit {
    memberID?: bigint | undefined;
    alarm?: AlarmType | undefined;
}
declare interface AlarmRequest {
    action: AlarmAction;
    memberID: bigint;
    alarm: AlarmType;
}
declare const AlarmRequest: Codec<AlarmRequest, AlarmRequestInit>;
declare interface AlarmRequestInit {
    action?: AlarmAction | undefined;
    memberID?: bigint | undefined;
    alarm?: AlarmType | undefined;
}
declare interface AlarmResponse {
    header: ResponseHeader | undefined;
    alarms: AlarmMember[];
}
declare const AlarmResponse: Codec<AlarmResponse, AlarmResponseInit>;
declare interface AlarmResponseInit {
    header?: ResponseHeaderInit | undefined;
    alarms?: readonly AlarmMemberInit[] | undefined;
}
declare const AlarmType: {
    readonly NONE: 0;
    readonly NOSPACE: 1;
    readonly CORRUPT: 2;
};
declare type AlarmType = (typeof AlarmType)[keyof typeof AlarmType];
declare interface AnyCodec {
    readonly name: string;
    readonly fields: Readonly<Record<string, Field | readonly [
        Field
    ]>>;
}
export declare const Auth: ServiceClientConstructor<{
    readonly authEnable: {
        readonly path: "/etcdserverpb.Auth/AuthEnable";
        readonly request: Codec<AuthEnableRequest, AuthEnableRequestInit>;
        readonly response: Codec<AuthEnableResponse, AuthEnableResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly authDisable: {
        readonly path: "/etcdserverpb.Auth/AuthDisable";
        readonly request: Codec<AuthDisableRequest, AuthDisableRequestInit>;
        readonly response: Codec<AuthDisableResponse, AuthDisableResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly authStatus: {
        readonly path: "/etcdserverpb.Auth/AuthStatus";
        readonly request: Codec<AuthStatusRequest, AuthStatusRequestInit>;
        readonly response: Codec<AuthStatusResponse, AuthStatusResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly authenticate: {
        readonly path: "/etcdserverpb.Auth/Authenticate";
        readonly request: Codec<AuthenticateRequest, AuthenticateRequestInit>;
        readonly response: Codec<AuthenticateResponse, AuthenticateResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly userAdd: {
        readonly path: "/etcdserverpb.Auth/UserAdd";
        readonly request: Codec<AuthUserAddRequest, AuthUserAddRequestInit>;
        readonly response: Codec<AuthUserAddResponse, AuthUserAddResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly userGet: {
        readonly path: "/etcdserverpb.Auth/UserGet";
        readonly request: Codec<AuthUserGetRequest, AuthUserGetRequestInit>;
        readonly response: Codec<AuthUserGetResponse, AuthUserGetResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly userList: {
        readonly path: "/etcdserverpb.Auth/UserList";
        readonly request: Codec<AuthUserListRequest, AuthUserListRequestInit>;
        readonly response: Codec<AuthUserListResponse, AuthUserListResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly userDelete: {
        readonly path: "/etcdserverpb.Auth/UserDelete";
        readonly request: Codec<AuthUserDeleteRequest, AuthUserDeleteRequestInit>;
        readonly response: Codec<AuthUserDeleteResponse, AuthUserDeleteResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly userChangePassword: {
        readonly path: "/etcdserverpb.Auth/UserChangePassword";
        readonly request: Codec<AuthUserChangePasswordRequest, AuthUserChangePasswordRequestInit>;
        readonly response: Codec<AuthUserChangePasswordResponse, AuthUserChangePasswordResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly userGrantRole: {
        readonly path: "/etcdserverpb.Auth/UserGrantRole";
        readonly request: Codec<AuthUserGrantRoleRequest, AuthUserGrantRoleRequestInit>;
        readonly response: Codec<AuthUserGrantRoleResponse, AuthUserGrantRoleResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly userRevokeRole: {
        readonly path: "/etcdserverpb.Auth/UserRevokeRole";
        readonly request: Codec<AuthUserRevokeRoleRequest, AuthUserRevokeRoleRequestInit>;
        readonly response: Codec<AuthUserRevokeRoleResponse, AuthUserRevokeRoleResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly roleAdd: {
        readonly path: "/etcdserverpb.Auth/RoleAdd";
        readonly request: Codec<AuthRoleAddRequest, AuthRoleAddRequestInit>;
        readonly response: Codec<AuthRoleAddResponse, AuthRoleAddResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly roleGet: {
        readonly path: "/etcdserverpb.Auth/RoleGet";
        readonly request: Codec<AuthRoleGetRequest, AuthRoleGetRequestInit>;
        readonly response: Codec<AuthRoleGetResponse, AuthRoleGetResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly roleList: {
        readonly path: "/etcdserverpb.Auth/RoleList";
        readonly request: Codec<AuthRoleListRequest, AuthRoleListRequestInit>;
        readonly response: Codec<AuthRoleListResponse, AuthRoleListResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly roleDelete: {
        readonly path: "/etcdserverpb.Auth/RoleDelete";
        readonly request: Codec<AuthRoleDeleteRequest, AuthRoleDeleteRequestInit>;
        readonly response: Codec<AuthRoleDeleteResponse, AuthRoleDeleteResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly roleGrantPermission: {
        readonly path: "/etcdserverpb.Auth/RoleGrantPermission";
        readonly request: Codec<AuthRoleGrantPermissionRequest, AuthRoleGrantPermissionRequestInit>;
        readonly response: Codec<AuthRoleGrantPermissionResponse, AuthRoleGrantPermissionResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly roleRevokePermission: {
        readonly path: "/etcdserverpb.Auth/RoleRevokePermission";
        readonly request: Codec<AuthRoleRevokePermissionRequest, AuthRoleRevokePermissionRequestInit>;
        readonly response: Codec<AuthRoleRevokePermissionResponse, AuthRoleRevokePermissionResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
}>;
declare interface AuthDisableRequest {
}
declare const AuthDisableRequest: Codec<AuthDisableRequest, AuthDisableRequestInit>;
declare interface AuthDisableRequestInit {
}
declare interface AuthDisableResponse {
    header: ResponseHeader | undefined;
}
declare const AuthDisableResponse: Codec<AuthDisableResponse, AuthDisableResponseInit>;
declare interface AuthDisableResponseInit {
    header?: ResponseHeaderInit | undefined;
}
declare interface AuthEnableRequest {
}
declare const AuthEnableRequest: Codec<AuthEnableRequest, AuthEnableRequestInit>;
declare interface AuthEnableRequestInit {
}
declare interface AuthEnableResponse {
    header: ResponseHeader | undefined;
}
declare const AuthEnableResponse: Codec<AuthEnableResponse, AuthEnableResponseInit>;
declare interface AuthEnableResponseInit {
    header?: ResponseHeaderInit | undefined;
}
declare interface AuthenticateRequest {
    name: string;
    password: string;
}
declare const AuthenticateRequest: Codec<AuthenticateRequest, AuthenticateRequestInit>;
declare interface AuthenticateRequestInit {
    name?: string | undefined;
    password?: string | undefined;
}
declare interface AuthenticateResponse {
    header: ResponseHeader | undefined;
    token: string;
}
declare const AuthenticateResponse: Codec<AuthenticateResponse, AuthenticateResponseInit>;
declare interface AuthenticateResponseInit {
    header?: ResponseHeaderInit | undefined;
    token?: string | undefined;
}
declare interface AuthRoleAddRequest {
    name: string;
}
declare const AuthRoleAddRequest: Codec<AuthRoleAddRequest, AuthRoleAddRequestInit>;
declare interface AuthRoleAddRequestInit {
    name?: string | undefined;
}
declare interface AuthRoleAddResponse {
    header: ResponseHeader | undefined;
}
declare const AuthRoleAddResponse: Codec<AuthRoleAddResponse, AuthRoleAddResponseInit>;
declare interface AuthRoleAddResponseInit {
    header?: ResponseHeaderInit | undefined;
}
declare interface AuthRoleDeleteRequest {
    role: string;
}
declare const AuthRoleDeleteRequest: Codec<AuthRoleDeleteRequest, AuthRoleDeleteRequestInit>;
declare interface AuthRoleDeleteRequestInit {
    role?: string | undefined;
}
declare interface AuthRoleDeleteResponse {
    header: ResponseHeader | undefined;
}
declare const AuthRoleDeleteResponse: Codec<AuthRoleDeleteResponse, AuthRoleDeleteResponseInit>;
declare interface AuthRoleDeleteResponseInit {
    header?: ResponseHeaderInit | undefined;
}
declare interface AuthRoleGetRequest {
    role: string;
}
declare const AuthRoleGetRequest: Codec<AuthRoleGetRequest, AuthRoleGetRequestInit>;
declare interface AuthRoleGetRequestInit {
    role?: string | undefined;
}
declare interface AuthRoleGetResponse {
    header: ResponseHeader | undefined;
    perm: Permission[];
}
declare const AuthRoleGetResponse: Codec<AuthRoleGetResponse, AuthRoleGetResponseInit>;
declare interface AuthRoleGetResponseInit {
    header?: ResponseHeaderInit | undefined;
    perm?: readonly PermissionInit[] | undefined;
}
declare interface AuthRoleGrantPermissionRequest {
    name: string;
    perm: Permission | undefined;
}
declare const AuthRoleGrantPermissionRequest: Codec<AuthRoleGrantPermissionRequest, AuthRoleGrantPermissionRequestInit>;
declare interface AuthRoleGrantPermissionRequestInit {
    name?: string | undefined;
    perm?: PermissionInit | undefined;
}
declare interface AuthRoleGrantPermissionResponse {
    header: ResponseHeader | undefined;
}
declare const AuthRoleGrantPermissionResponse: Codec<AuthRoleGrantPermissionResponse, AuthRoleGrantPermissionResponseInit>;
declare interface AuthRoleGrantPermissionResponseInit {
    header?: ResponseHeaderInit | undefined;
}
declare interface AuthRoleListRequest {
}
declare const AuthRoleListRequest: Codec<AuthRoleListRequest, AuthRoleListRequestInit>;
declare interface AuthRoleListRequestInit {
}
declare interface AuthRoleListResponse {
    header: ResponseHeader | undefined;
    roles: string[];
}
declare const AuthRoleListResponse: Codec<AuthRoleListResponse, AuthRoleListResponseInit>;
declare interface AuthRoleListResponseInit {
    header?: ResponseHeaderInit | undefined;
    roles?: readonly string[] | undefined;
}
declare interface AuthRoleRevokePermissionRequest {
    role: string;
    key: Uint8Array;
    rangeEnd: Uint8Array;
}
declare const AuthRoleRevokePermissionRequest: Codec<AuthRoleRevokePermissionRequest, AuthRoleRevokePermissionRequestInit>;
declare interface AuthRoleRevokePermissionRequestInit {
    role?: string | undefined;
    key?: Uint8Array | undefined;
    rangeEnd?: Uint8Array | undefined;
}
declare interface AuthRoleRevokePermissionResponse {
    header: ResponseHeader | undefined;
}
declare const AuthRoleRevokePermissionResponse: Codec<AuthRoleRevokePermissionResponse, AuthRoleRevokePermissionResponseInit>;
declare interface AuthRoleRevokePermissionResponseInit {
    header?: ResponseHeaderInit | undefined;
}
declare interface AuthStatusRequest {
}
declare const AuthStatusRequest: Codec<AuthStatusRequest, AuthStatusRequestInit>;
declare interface AuthStatusRequestInit {
}
declare interface AuthStatusResponse {
    header: ResponseHeader | undefined;
    enabled: boolean;
    authRevision: number;
}
declare const AuthStatusResponse: Codec<AuthStatusResponse, AuthStatusResponseInit>;
declare interface AuthStatusResponseInit {
    header?: ResponseHeaderInit | undefined;
    enabled?: boolean | undefined;
    authRevision?: number | undefined;
}
declare interface AuthUserAddRequest {
    name: string;
    password: string;
    options: UserAddOptions | undefined;
    hashedPassword: string;
}
declare const AuthUserAddRequest: Codec<AuthUserAddRequest, AuthUserAddRequestInit>;
declare interface AuthUserAddRequestInit {
    name?: string | undefined;
    password?: string | undefined;
    options?: UserAddOptionsInit | undefined;
    hashedPassword?: string | undefined;
}
declare interface AuthUserAddResponse {
    header: ResponseHeader | undefined;
}
declare const AuthUserAddResponse: Codec<AuthUserAddResponse, AuthUserAddResponseInit>;
declare interface AuthUserAddResponseInit {
    header?: ResponseHeaderInit | undefined;
}
declare interface AuthUserChangePasswordRequest {
    name: string;
    password: string;
    hashedPassword: string;
}
declare const AuthUserChangePasswordRequest: Codec<AuthUserChangePasswordRequest, AuthUserChangePasswordRequestInit>;
declare interface AuthUserChangePasswordRequestInit {
    name?: string | undefined;
    password?: string | undefined;
    hashedPassword?: string | undefined;
}
declare interface AuthUserChangePasswordResponse {
    header: ResponseHeader | undefined;
}
declare const AuthUserChangePasswordResponse: Codec<AuthUserChangePasswordResponse, AuthUserChangePasswordResponseInit>;
declare interface AuthUserChangePasswordResponseInit {
    header?: ResponseHeaderInit | undefined;
}
declare interface AuthUserDeleteRequest {
    name: string;
}
declare const AuthUserDeleteRequest: Codec<AuthUserDeleteRequest, AuthUserDeleteRequestInit>;
declare interface AuthUserDeleteRequestInit {
    name?: string | undefined;
}
declare interface AuthUserDeleteResponse {
    header: ResponseHeader | undefined;
}
declare const AuthUserDeleteResponse: Codec<AuthUserDeleteResponse, AuthUserDeleteResponseInit>;
declare interface AuthUserDeleteResponseInit {
    header?: ResponseHeaderInit | undefined;
}
declare interface AuthUserGetRequest {
    name: string;
}
declare const AuthUserGetRequest: Codec<AuthUserGetRequest, AuthUserGetRequestInit>;
declare interface AuthUserGetRequestInit {
    name?: string | undefined;
}
declare interface AuthUserGetResponse {
    header: ResponseHeader | undefined;
    roles: string[];
}
declare const AuthUserGetResponse: Codec<AuthUserGetResponse, AuthUserGetResponseInit>;
declare interface AuthUserGetResponseInit {
    header?: ResponseHeaderInit | undefined;
    roles?: readonly string[] | undefined;
}
declare interface AuthUserGrantRoleRequest {
    user: string;
    role: string;
}
declare const AuthUserGrantRoleRequest: Codec<AuthUserGrantRoleRequest, AuthUserGrantRoleRequestInit>;
declare interface AuthUserGrantRoleRequestInit {
    user?: string | undefined;
    role?: string | undefined;
}
declare interface AuthUserGrantRoleResponse {
    header: ResponseHeader | undefined;
}
declare const AuthUserGrantRoleResponse: Codec<AuthUserGrantRoleResponse, AuthUserGrantRoleResponseInit>;
declare interface AuthUserGrantRoleResponseInit {
    header?: ResponseHeaderInit | undefined;
}
declare interface AuthUserListRequest {
}
declare const AuthUserListRequest: Codec<AuthUserListRequest, AuthUserListRequestInit>;
declare interface AuthUserListRequestInit {
}
declare interface AuthUserListResponse {
    header: ResponseHeader | undefined;
    users: string[];
}
declare const AuthUserListResponse: Codec<AuthUserListResponse, AuthUserListResponseInit>;
declare interface AuthUserListResponseInit {
    header?: ResponseHeaderInit | undefined;
    users?: readonly string[] | undefined;
}
declare interface AuthUserRevokeRoleRequest {
    name: string;
    role: string;
}
declare const AuthUserRevokeRoleRequest: Codec<AuthUserRevokeRoleRequest, AuthUserRevokeRoleRequestInit>;
declare interface AuthUserRevokeRoleRequestInit {
    name?: string | undefined;
    role?: string | undefined;
}
declare interface AuthUserRevokeRoleResponse {
    header: ResponseHeader | undefined;
}
declare const AuthUserRevokeRoleResponse: Codec<AuthUserRevokeRoleResponse, AuthUserRevokeRoleResponseInit>;
declare interface AuthUserRevokeRoleResponseInit {
    header?: ResponseHeaderInit | undefined;
}
export declare interface BidiMethod<Req, Res> {
    (options?: Partial<grpc.CallOptions>): grpc.ClientDuplexStream<Req, Res>;
    (metadata: grpc.Metadata, options?: Partial<grpc.CallOptions>): grpc.ClientDuplexStream<Req, Res>;
}
declare interface CampaignRequest {
    name: Uint8Array;
    lease: bigint;
    value: Uint8Array;
}
declare const CampaignRequest: Codec<CampaignRequest, CampaignRequestInit>;
declare interface CampaignRequestInit {
    name?: Uint8Array | undefined;
    lease?: bigint | undefined;
    value?: Uint8Array | undefined;
}
declare interface CampaignResponse {
    header: ResponseHeader | undefined;
    leader: LeaderKey | undefined;
}
declare const CampaignResponse: Codec<CampaignResponse, CampaignResponseInit>;
declare interface CampaignResponseInit {
    header?: ResponseHeaderInit | undefined;
    leader?: LeaderKeyInit | undefined;
}
export declare const Cluster: ServiceClientConstructor<{
    readonly memberAdd: {
        readonly path: "/etcdserverpb.Cluster/MemberAdd";
        readonly request: Codec<MemberAddRequest, MemberAddRequestInit>;
        readonly response: Codec<MemberAddResponse, MemberAddResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly memberRemove: {
        readonly path: "/etcdserverpb.Cluster/MemberRemove";
        readonly request: Codec<MemberRemoveRequest, MemberRemoveRequestInit>;
        readonly response: Codec<MemberRemoveResponse, MemberRemoveResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly memberUpdate: {
        readonly path: "/etcdserverpb.Cluster/MemberUpdate";
        readonly request: Codec<MemberUpdateRequest, MemberUpdateRequestInit>;
        readonly response: Codec<MemberUpdateResponse, MemberUpdateResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly memberList: {
        readonly path: "/etcdserverpb.Cluster/MemberList";
        readonly request: Codec<MemberListRequest, MemberListRequestInit>;
        readonly response: Codec<MemberListResponse, MemberListResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly memberPromote: {
        readonly path: "/etcdserverpb.Cluster/MemberPromote";
        readonly request: Codec<MemberPromoteRequest, MemberPromoteRequestInit>;
        readonly response: Codec<MemberPromoteResponse, MemberPromoteResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
}>;
declare interface Codec<T, I = T> extends AnyCodec {
    empty(): T;
    encode(m: I): Uint8Array;
    encodeTo(m: I, w: Writer): Writer;
    decode(bytes: Uint8Array): T;
    decodeFrom(r: Reader, end: number): T;
}
declare interface CompactionRequest {
    revision: number;
    physical: boolean;
}
declare const CompactionRequest: Codec<CompactionRequest, CompactionRequestInit>;
declare interface CompactionRequestInit {
    revision?: number | undefined;
    physical?: boolean | undefined;
}
declare interface CompactionResponse {
    header: ResponseHeader | undefined;
}
declare const CompactionResponse: Codec<CompactionResponse, CompactionResponseInit>;
declare interface CompactionResponseInit {
    header?: ResponseHeaderInit | undefined;
}
declare interface Compare {
    result: CompareResult;
    target: CompareTarget;
    key: Uint8Array;
    version: number | undefined;
    createRevision: number | undefined;
    modRevision: number | undefined;
    value: Uint8Array | undefined;
    lease: bigint | undefined;
    rangeEnd: Uint8Array;
}
declare const Compare: Codec<Compare, CompareInit>;
declare interface CompareInit {
    result?: CompareResult | undefined;
    target?: CompareTarget | undefined;
    key?: Uint8Array | undefined;
    version?: number | undefined;
    createRevision?: number | undefined;
    modRevision?: number | undefined;
    value?: Uint8Array | undefined;
    lease?: bigint | undefined;
    rangeEnd?: Uint8Array | undefined;
}
declare const CompareResult: {
    readonly EQUAL: 0;
    readonly GREATER: 1;
    readonly LESS: 2;
    readonly NOT_EQUAL: 3;
};
declare type CompareResult = (typeof CompareResult)[keyof typeof CompareResult];
declare const CompareTarget: {
    readonly VERSION: 0;
    readonly CREATE: 1;
    readonly MOD: 2;
    readonly VALUE: 3;
    readonly LEASE: 4;
};
declare type CompareTarget = (typeof CompareTarget)[keyof typeof CompareTarget];
declare interface DefragmentRequest {
}
declare const DefragmentRequest: Codec<DefragmentRequest, DefragmentRequestInit>;
declare interface DefragmentRequestInit {
}
declare interface DefragmentResponse {
    header: ResponseHeader | undefined;
}
declare const DefragmentResponse: Codec<DefragmentResponse, DefragmentResponseInit>;
declare interface DefragmentResponseInit {
    header?: ResponseHeaderInit | undefined;
}
declare interface DeleteRangeRequest {
    key: Uint8Array;
    rangeEnd: Uint8Array;
    prevKv: boolean;
}
declare const DeleteRangeRequest: Codec<DeleteRangeRequest, DeleteRangeRequestInit>;
declare interface DeleteRangeRequestInit {
    key?: Uint8Array | undefined;
    rangeEnd?: Uint8Array | undefined;
    prevKv?: boolean | undefined;
}
declare interface DeleteRangeResponse {
    header: ResponseHeader | undefined;
    deleted: number;
    prevKvs: KeyValue[];
}
declare const DeleteRangeResponse: Codec<DeleteRangeResponse, DeleteRangeResponseInit>;
declare interface DeleteRangeResponseInit {
    header?: ResponseHeaderInit | undefined;
    deleted?: number | undefined;
    prevKvs?: readonly KeyValueInit[] | undefined;
}
declare interface DescribeRequest {
}
declare const DescribeRequest: Codec<DescribeRequest, DescribeRequestInit>;
declare interface DescribeRequestInit {
}
declare interface DescribeResponse {
    version: string;
    capabilities: string[];
}
declare const DescribeResponse: Codec<DescribeResponse, DescribeResponseInit>;
declare interface DescribeResponseInit {
    version?: string | undefined;
    capabilities?: readonly string[] | undefined;
}
declare const DowngradeAction: {
    readonly VALIDATE: 0;
    readonly ENABLE: 1;
    readonly CANCEL: 2;
};
declare type DowngradeAction = (typeof DowngradeAction)[keyof typeof DowngradeAction];
declare interface DowngradeInfo {
    enabled: boolean;
    targetVersion: string;
}
declare const DowngradeInfo: Codec<DowngradeInfo, DowngradeInfoInit>;
declare interface DowngradeInfoInit {
    enabled?: boolean | undefined;
    targetVersion?: string | undefined;
}
declare interface DowngradeRequest {
    action: DowngradeAction;
    version: string;
}
declare const DowngradeRequest: Codec<DowngradeRequest, DowngradeRequestInit>;
declare interface DowngradeRequestInit {
    action?: DowngradeAction | undefined;
    version?: string | undefined;
}
declare interface DowngradeResponse {
    header: ResponseHeader | undefined;
    version: string;
}
declare const DowngradeResponse: Codec<DowngradeResponse, DowngradeResponseInit>;
declare interface DowngradeResponseInit {
    header?: ResponseHeaderInit | undefined;
    version?: string | undefined;
}
export declare const Election: ServiceClientConstructor<{
    readonly campaign: {
        readonly path: "/v3electionpb.Election/Campaign";
        readonly request: Codec<CampaignRequest, CampaignRequestInit>;
        readonly response: Codec<CampaignResponse, CampaignResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly proclaim: {
        readonly path: "/v3electionpb.Election/Proclaim";
        readonly request: Codec<ProclaimRequest, ProclaimRequestInit>;
        readonly response: Codec<ProclaimResponse, ProclaimResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly leader: {
        readonly path: "/v3electionpb.Election/Leader";
        readonly request: Codec<LeaderRequest, LeaderRequestInit>;
        readonly response: Codec<LeaderResponse, LeaderResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly observe: {
        readonly path: "/v3electionpb.Election/Observe";
        readonly request: Codec<LeaderRequest, LeaderRequestInit>;
        readonly response: Codec<LeaderResponse, LeaderResponseInit>;
        readonly requestStream: false;
        readonly responseStream: true;
    };
    readonly resign: {
        readonly path: "/v3electionpb.Election/Resign";
        readonly request: Codec<ResignRequest, ResignRequestInit>;
        readonly response: Codec<ResignResponse, ResignResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
}>;
declare interface Event_2 {
    type: EventType;
    kv: KeyValue | undefined;
    prevKv: KeyValue | undefined;
}
declare const Event_2: Codec<Event_2, EventInit>;
declare interface EventInit {
    type?: EventType | undefined;
    kv?: KeyValueInit | undefined;
    prevKv?: KeyValueInit | undefined;
}
declare const EventType: {
    readonly PUT: 0;
    readonly DELETE: 1;
};
declare type EventType = (typeof EventType)[keyof typeof EventType];
declare type Field = "bytes" | "string" | "bool" | "number" | "bigint" | Readonly<Record<string, number>> | (() => AnyCodec);
declare const FilterType: {
    readonly NOPUT: 0;
    readonly NODELETE: 1;
};
declare type FilterType = (typeof FilterType)[keyof typeof FilterType];
export { grpc };
declare interface HashKVRequest {
    revision: number;
}
declare const HashKVRequest: Codec<HashKVRequest, HashKVRequestInit>;
declare interface HashKVRequestInit {
    revision?: number | undefined;
}
declare interface HashKVResponse {
    header: ResponseHeader | undefined;
    hash: number;
    compactRevision: number;
    hashRevision: number;
}
declare const HashKVResponse: Codec<HashKVResponse, HashKVResponseInit>;
declare interface HashKVResponseInit {
    header?: ResponseHeaderInit | undefined;
    hash?: number | undefined;
    compactRevision?: number | undefined;
    hashRevision?: number | undefined;
}
declare interface HashRequest {
}
declare const HashRequest: Codec<HashRequest, HashRequestInit>;
declare interface HashRequestInit {
}
declare interface HashResponse {
    header: ResponseHeader | undefined;
    hash: number;
}
declare const HashResponse: Codec<HashResponse, HashResponseInit>;
declare interface HashResponseInit {
    header?: ResponseHeaderInit | undefined;
    hash?: number | undefined;
}
export declare const Health: ServiceClientConstructor<{
    readonly check: {
        readonly path: "/grpc.health.v1.Health/Check";
        readonly request: Codec<HealthCheckRequest, HealthCheckRequestInit>;
        readonly response: Codec<HealthCheckResponse, HealthCheckResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly watch: {
        readonly path: "/grpc.health.v1.Health/Watch";
        readonly request: Codec<HealthCheckRequest, HealthCheckRequestInit>;
        readonly response: Codec<HealthCheckResponse, HealthCheckResponseInit>;
        readonly requestStream: false;
        readonly responseStream: true;
    };
}>;
declare interface HealthCheckRequest {
    service: string;
}
declare const HealthCheckRequest: Codec<HealthCheckRequest, HealthCheckRequestInit>;
declare interface HealthCheckRequestInit {
    service?: string | undefined;
}
declare interface HealthCheckResponse {
    status: ServingStatus;
}
declare const HealthCheckResponse: Codec<HealthCheckResponse, HealthCheckResponseInit>;
declare interface HealthCheckResponseInit {
    status?: ServingStatus | undefined;
}
declare interface KeyMove {
    from: number;
    to: number;
    all: boolean;
    keysMoved: number;
}
declare const KeyMove: Codec<KeyMove, KeyMoveInit>;
declare interface KeyMoveInit {
    from?: number | undefined;
    to?: number | undefined;
    all?: boolean | undefined;
    keysMoved?: number | undefined;
}
declare interface KeyValue {
    key: Uint8Array;
    createRevision: number;
    modRevision: number;
    version: number;
    value: Uint8Array;
    lease: bigint;
}
declare const KeyValue: Codec<KeyValue, KeyValueInit>;
declare interface KeyValueInit {
    key?: Uint8Array | undefined;
    createRevision?: number | undefined;
    modRevision?: number | undefined;
    version?: number | undefined;
    value?: Uint8Array | undefined;
    lease?: bigint | undefined;
}
export declare const KV: ServiceClientConstructor<{
    readonly range: {
        readonly path: "/etcdserverpb.KV/Range";
        readonly request: Codec<RangeRequest, RangeRequestInit>;
        readonly response: Codec<RangeResponse, RangeResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly put: {
        readonly path: "/etcdserverpb.KV/Put";
        readonly request: Codec<PutRequest, PutRequestInit>;
        readonly response: Codec<PutResponse, PutResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly deleteRange: {
        readonly path: "/etcdserverpb.KV/DeleteRange";
        readonly request: Codec<DeleteRangeRequest, DeleteRangeRequestInit>;
        readonly response: Codec<DeleteRangeResponse, DeleteRangeResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly txn: {
        readonly path: "/etcdserverpb.KV/Txn";
        readonly request: Codec<TxnRequest, TxnRequestInit>;
        readonly response: Codec<TxnResponse, TxnResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly compact: {
        readonly path: "/etcdserverpb.KV/Compact";
        readonly request: Codec<CompactionRequest, CompactionRequestInit>;
        readonly response: Codec<CompactionResponse, CompactionResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
}>;
declare interface LeaderKey {
    name: Uint8Array;
    key: Uint8Array;
    rev: number;
    lease: bigint;
}
declare const LeaderKey: Codec<LeaderKey, LeaderKeyInit>;
declare interface LeaderKeyInit {
    name?: Uint8Array | undefined;
    key?: Uint8Array | undefined;
    rev?: number | undefined;
    lease?: bigint | undefined;
}
declare interface LeaderRequest {
    name: Uint8Array;
}
declare const LeaderRequest: Codec<LeaderRequest, LeaderRequestInit>;
declare interface LeaderRequestInit {
    name?: Uint8Array | undefined;
}
declare interface LeaderResponse {
    header: ResponseHeader | undefined;
    kv: KeyValue | undefined;
}
declare const LeaderResponse: Codec<LeaderResponse, LeaderResponseInit>;
declare interface LeaderResponseInit {
    header?: ResponseHeaderInit | undefined;
    kv?: KeyValueInit | undefined;
}
export declare const Lease: ServiceClientConstructor<{
    readonly leaseGrant: {
        readonly path: "/etcdserverpb.Lease/LeaseGrant";
        readonly request: Codec<LeaseGrantRequest, LeaseGrantRequestInit>;
        readonly response: Codec<LeaseGrantResponse, LeaseGrantResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly leaseRevoke: {
        readonly path: "/etcdserverpb.Lease/LeaseRevoke";
        readonly request: Codec<LeaseRevokeRequest, LeaseRevokeRequestInit>;
        readonly response: Codec<LeaseRevokeResponse, LeaseRevokeResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly leaseKeepAlive: {
        readonly path: "/etcdserverpb.Lease/LeaseKeepAlive";
        readonly request: Codec<LeaseKeepAliveRequest, LeaseKeepAliveRequestInit>;
        readonly response: Codec<LeaseKeepAliveResponse, LeaseKeepAliveResponseInit>;
        readonly requestStream: true;
        readonly responseStream: true;
    };
    readonly leaseTimeToLive: {
        readonly path: "/etcdserverpb.Lease/LeaseTimeToLive";
        readonly request: Codec<LeaseTimeToLiveRequest, LeaseTimeToLiveRequestInit>;
        readonly response: Codec<LeaseTimeToLiveResponse, LeaseTimeToLiveResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly leaseLeases: {
        readonly path: "/etcdserverpb.Lease/LeaseLeases";
        readonly request: Codec<LeaseLeasesRequest, LeaseLeasesRequestInit>;
        readonly response: Codec<LeaseLeasesResponse, LeaseLeasesResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
}>;
declare interface LeaseGrantRequest {
    TTL: number;
    ID: bigint;
}
declare const LeaseGrantRequest: Codec<LeaseGrantRequest, LeaseGrantRequestInit>;
declare interface LeaseGrantRequestInit {
    TTL?: number | undefined;
    ID?: bigint | undefined;
}
declare interface LeaseGrantResponse {
    header: ResponseHeader | undefined;
    ID: bigint;
    TTL: number;
    error: string;
}
declare const LeaseGrantResponse: Codec<LeaseGrantResponse, LeaseGrantResponseInit>;
declare interface LeaseGrantResponseInit {
    header?: ResponseHeaderInit | undefined;
    ID?: bigint | undefined;
    TTL?: number | undefined;
    error?: string | undefined;
}
declare interface LeaseKeepAliveRequest {
    ID: bigint;
}
declare const LeaseKeepAliveRequest: Codec<LeaseKeepAliveRequest, LeaseKeepAliveRequestInit>;
declare interface LeaseKeepAliveRequestInit {
    ID?: bigint | undefined;
}
declare interface LeaseKeepAliveResponse {
    header: ResponseHeader | undefined;
    ID: bigint;
    TTL: number;
}
declare const LeaseKeepAliveResponse: Codec<LeaseKeepAliveResponse, LeaseKeepAliveResponseInit>;
declare interface LeaseKeepAliveResponseInit {
    header?: ResponseHeaderInit | undefined;
    ID?: bigint | undefined;
    TTL?: number | undefined;
}
declare interface LeaseLeasesRequest {
}
declare const LeaseLeasesRequest: Codec<LeaseLeasesRequest, LeaseLeasesRequestInit>;
declare interface LeaseLeasesRequestInit {
}
declare interface LeaseLeasesResponse {
    header: ResponseHeader | undefined;
    leases: LeaseStatus[];
}
declare const LeaseLeasesResponse: Codec<LeaseLeasesResponse, LeaseLeasesResponseInit>;
declare interface LeaseLeasesResponseInit {
    header?: ResponseHeaderInit | undefined;
    leases?: readonly LeaseStatusInit[] | undefined;
}
declare interface LeaseRevokeRequest {
    ID: bigint;
}
declare const LeaseRevokeRequest: Codec<LeaseRevokeRequest, LeaseRevokeRequestInit>;
declare interface LeaseRevokeRequestInit {
    ID?: bigint | undefined;
}
declare interface LeaseRevokeResponse {
    header: ResponseHeader | undefined;
}
declare const LeaseRevokeResponse: Codec<LeaseRevokeResponse, LeaseRevokeResponseInit>;
declare interface LeaseRevokeResponseInit {
    header?: ResponseHeaderInit | undefined;
}
declare interface LeaseStatus {
    ID: bigint;
}
declare const LeaseStatus: Codec<LeaseStatus, LeaseStatusInit>;
declare interface LeaseStatusInit {
    ID?: bigint | undefined;
}
declare interface LeaseTimeToLiveRequest {
    ID: bigint;
    keys: boolean;
}
declare const LeaseTimeToLiveRequest: Codec<LeaseTimeToLiveRequest, LeaseTimeToLiveRequestInit>;
declare interface LeaseTimeToLiveRequestInit {
    ID?: bigint | undefined;
    keys?: boolean | undefined;
}
declare interface LeaseTimeToLiveResponse {
    header: ResponseHeader | undefined;
    ID: bigint;
    TTL: number;
    grantedTTL: number;
    keys: Uint8Array[];
}
declare const LeaseTimeToLiveResponse: Codec<LeaseTimeToLiveResponse, LeaseTimeToLiveResponseInit>;
declare interface LeaseTimeToLiveResponseInit {
    header?: ResponseHeaderInit | undefined;
    ID?: bigint | undefined;
    TTL?: number | undefined;
    grantedTTL?: number | undefined;
    keys?: readonly Uint8Array[] | undefined;
}
declare interface Limit {
    name: string;
    user: string;
    address: string;
    verb: string;
    prefix: Uint8Array;
    each: LimitEach;
    rate: number;
    burst: number;
    keys: number;
    bytes: number;
    leasesMax: number;
    watches: number;
}
declare const Limit: Codec<Limit, LimitInit>;
declare interface LimitDeleteRequest {
    name: string;
}
declare const LimitDeleteRequest: Codec<LimitDeleteRequest, LimitDeleteRequestInit>;
declare interface LimitDeleteRequestInit {
    name?: string | undefined;
}
declare interface LimitDeleteResponse {
    header: ResponseHeader | undefined;
}
declare const LimitDeleteResponse: Codec<LimitDeleteResponse, LimitDeleteResponseInit>;
declare interface LimitDeleteResponseInit {
    header?: ResponseHeaderInit | undefined;
}
declare const LimitEach: {
    readonly TOGETHER: 0;
    readonly USER: 1;
    readonly ADDRESS: 2;
};
declare type LimitEach = (typeof LimitEach)[keyof typeof LimitEach];
declare interface LimitGetRequest {
    name: string;
}
declare const LimitGetRequest: Codec<LimitGetRequest, LimitGetRequestInit>;
declare interface LimitGetRequestInit {
    name?: string | undefined;
}
declare interface LimitGetResponse {
    header: ResponseHeader | undefined;
    limit: Limit | undefined;
}
declare const LimitGetResponse: Codec<LimitGetResponse, LimitGetResponseInit>;
declare interface LimitGetResponseInit {
    header?: ResponseHeaderInit | undefined;
    limit?: LimitInit | undefined;
}
declare interface LimitInit {
    name?: string | undefined;
    user?: string | undefined;
    address?: string | undefined;
    verb?: string | undefined;
    prefix?: Uint8Array | undefined;
    each?: LimitEach | undefined;
    rate?: number | undefined;
    burst?: number | undefined;
    keys?: number | undefined;
    bytes?: number | undefined;
    leasesMax?: number | undefined;
    watches?: number | undefined;
}
declare interface LimitListRequest {
}
declare const LimitListRequest: Codec<LimitListRequest, LimitListRequestInit>;
declare interface LimitListRequestInit {
}
declare interface LimitListResponse {
    header: ResponseHeader | undefined;
    limits: Limit[];
}
declare const LimitListResponse: Codec<LimitListResponse, LimitListResponseInit>;
declare interface LimitListResponseInit {
    header?: ResponseHeaderInit | undefined;
    limits?: readonly LimitInit[] | undefined;
}
export declare const Limits: ServiceClientConstructor<{
    readonly set: {
        readonly path: "/hexkeep.v1.Limits/Set";
        readonly request: Codec<LimitSetRequest, LimitSetRequestInit>;
        readonly response: Codec<LimitSetResponse, LimitSetResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly get: {
        readonly path: "/hexkeep.v1.Limits/Get";
        readonly request: Codec<LimitGetRequest, LimitGetRequestInit>;
        readonly response: Codec<LimitGetResponse, LimitGetResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly list: {
        readonly path: "/hexkeep.v1.Limits/List";
        readonly request: Codec<LimitListRequest, LimitListRequestInit>;
        readonly response: Codec<LimitListResponse, LimitListResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly delete: {
        readonly path: "/hexkeep.v1.Limits/Delete";
        readonly request: Codec<LimitDeleteRequest, LimitDeleteRequestInit>;
        readonly response: Codec<LimitDeleteResponse, LimitDeleteResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
}>;
declare interface LimitSetRequest {
    limit: Limit | undefined;
}
declare const LimitSetRequest: Codec<LimitSetRequest, LimitSetRequestInit>;
declare interface LimitSetRequestInit {
    limit?: LimitInit | undefined;
}
declare interface LimitSetResponse {
    header: ResponseHeader | undefined;
}
declare const LimitSetResponse: Codec<LimitSetResponse, LimitSetResponseInit>;
declare interface LimitSetResponseInit {
    header?: ResponseHeaderInit | undefined;
}
declare interface LocateRequest {
    key: Uint8Array;
}
declare const LocateRequest: Codec<LocateRequest, LocateRequestInit>;
declare interface LocateRequestInit {
    key?: Uint8Array | undefined;
}
declare interface LocateResponse {
    header: ResponseHeader | undefined;
    partition: number;
    slot: number;
    routingPart: Uint8Array;
    leaderMemberId: bigint;
    extent: Uint8Array;
    rule: RoutingRule | undefined;
}
declare const LocateResponse: Codec<LocateResponse, LocateResponseInit>;
declare interface LocateResponseInit {
    header?: ResponseHeaderInit | undefined;
    partition?: number | undefined;
    slot?: number | undefined;
    routingPart?: Uint8Array | undefined;
    leaderMemberId?: bigint | undefined;
    extent?: Uint8Array | undefined;
    rule?: RoutingRuleInit | undefined;
}
export declare const Lock: ServiceClientConstructor<{
    readonly lock: {
        readonly path: "/v3lockpb.Lock/Lock";
        readonly request: Codec<LockRequest, LockRequestInit>;
        readonly response: Codec<LockResponse, LockResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly unlock: {
        readonly path: "/v3lockpb.Lock/Unlock";
        readonly request: Codec<UnlockRequest, UnlockRequestInit>;
        readonly response: Codec<UnlockResponse, UnlockResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
}>;
declare interface LockAcquireRequest {
    name: Uint8Array;
    lease: bigint;
    kind: LockKind;
    permits: number;
    onlyTry: boolean;
}
declare const LockAcquireRequest: Codec<LockAcquireRequest, LockAcquireRequestInit>;
declare interface LockAcquireRequestInit {
    name?: Uint8Array | undefined;
    lease?: bigint | undefined;
    kind?: LockKind | undefined;
    permits?: number | undefined;
    onlyTry?: boolean | undefined;
}
declare interface LockAcquireResponse {
    header: ResponseHeader | undefined;
    acquired: boolean;
    key: Uint8Array;
    token: number;
    lease: bigint;
}
declare const LockAcquireResponse: Codec<LockAcquireResponse, LockAcquireResponseInit>;
declare interface LockAcquireResponseInit {
    header?: ResponseHeaderInit | undefined;
    acquired?: boolean | undefined;
    key?: Uint8Array | undefined;
    token?: number | undefined;
    lease?: bigint | undefined;
}
declare const LockKind: {
    readonly EXCLUSIVE: 0;
    readonly SHARED: 1;
    readonly SEMAPHORE: 2;
};
declare type LockKind = (typeof LockKind)[keyof typeof LockKind];
declare interface LockReleaseRequest {
    key: Uint8Array;
    token: number;
}
declare const LockReleaseRequest: Codec<LockReleaseRequest, LockReleaseRequestInit>;
declare interface LockReleaseRequestInit {
    key?: Uint8Array | undefined;
    token?: number | undefined;
}
declare interface LockReleaseResponse {
    header: ResponseHeader | undefined;
}
declare const LockReleaseResponse: Codec<LockReleaseResponse, LockReleaseResponseInit>;
declare interface LockReleaseResponseInit {
    header?: ResponseHeaderInit | undefined;
}
declare interface LockRequest {
    name: Uint8Array;
    lease: bigint;
}
declare const LockRequest: Codec<LockRequest, LockRequestInit>;
declare interface LockRequestInit {
    name?: Uint8Array | undefined;
    lease?: bigint | undefined;
}
declare interface LockResponse {
    header: ResponseHeader | undefined;
    key: Uint8Array;
}
declare const LockResponse: Codec<LockResponse, LockResponseInit>;
declare interface LockResponseInit {
    header?: ResponseHeaderInit | undefined;
    key?: Uint8Array | undefined;
}
export declare const Locks: ServiceClientConstructor<{
    readonly acquire: {
        readonly path: "/hexkeep.v1.Locks/Acquire";
        readonly request: Codec<LockAcquireRequest, LockAcquireRequestInit>;
        readonly response: Codec<LockAcquireResponse, LockAcquireResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly release: {
        readonly path: "/hexkeep.v1.Locks/Release";
        readonly request: Codec<LockReleaseRequest, LockReleaseRequestInit>;
        readonly response: Codec<LockReleaseResponse, LockReleaseResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
}>;
export declare const Maintenance: ServiceClientConstructor<{
    readonly alarm: {
        readonly path: "/etcdserverpb.Maintenance/Alarm";
        readonly request: Codec<AlarmRequest, AlarmRequestInit>;
        readonly response: Codec<AlarmResponse, AlarmResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly status: {
        readonly path: "/etcdserverpb.Maintenance/Status";
        readonly request: Codec<StatusRequest, StatusRequestInit>;
        readonly response: Codec<StatusResponse, StatusResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly defragment: {
        readonly path: "/etcdserverpb.Maintenance/Defragment";
        readonly request: Codec<DefragmentRequest, DefragmentRequestInit>;
        readonly response: Codec<DefragmentResponse, DefragmentResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly hash: {
        readonly path: "/etcdserverpb.Maintenance/Hash";
        readonly request: Codec<HashRequest, HashRequestInit>;
        readonly response: Codec<HashResponse, HashResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly hashKV: {
        readonly path: "/etcdserverpb.Maintenance/HashKV";
        readonly request: Codec<HashKVRequest, HashKVRequestInit>;
        readonly response: Codec<HashKVResponse, HashKVResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly snapshot: {
        readonly path: "/etcdserverpb.Maintenance/Snapshot";
        readonly request: Codec<SnapshotRequest, SnapshotRequestInit>;
        readonly response: Codec<SnapshotResponse, SnapshotResponseInit>;
        readonly requestStream: false;
        readonly responseStream: true;
    };
    readonly moveLeader: {
        readonly path: "/etcdserverpb.Maintenance/MoveLeader";
        readonly request: Codec<MoveLeaderRequest, MoveLeaderRequestInit>;
        readonly response: Codec<MoveLeaderResponse, MoveLeaderResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly downgrade: {
        readonly path: "/etcdserverpb.Maintenance/Downgrade";
        readonly request: Codec<DowngradeRequest, DowngradeRequestInit>;
        readonly response: Codec<DowngradeResponse, DowngradeResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
}>;
declare interface Member {
    ID: bigint;
    name: string;
    peerURLs: string[];
    clientURLs: string[];
    isLearner: boolean;
}
declare const Member: Codec<Member, MemberInit>;
declare interface MemberAddRequest {
    peerURLs: string[];
    isLearner: boolean;
}
declare const MemberAddRequest: Codec<MemberAddRequest, MemberAddRequestInit>;
declare interface MemberAddRequestInit {
    peerURLs?: readonly string[] | undefined;
    isLearner?: boolean | undefined;
}
declare interface MemberAddResponse {
    header: ResponseHeader | undefined;
    member: Member | undefined;
    members: Member[];
}
declare const MemberAddResponse: Codec<MemberAddResponse, MemberAddResponseInit>;
declare interface MemberAddResponseInit {
    header?: ResponseHeaderInit | undefined;
    member?: MemberInit | undefined;
    members?: readonly MemberInit[] | undefined;
}
declare interface MemberInit {
    ID?: bigint | undefined;
    name?: string | undefined;
    peerURLs?: readonly string[] | undefined;
    clientURLs?: readonly string[] | undefined;
    isLearner?: boolean | undefined;
}
declare interface MemberListRequest {
    linearizable: boolean;
}
declare const MemberListRequest: Codec<MemberListRequest, MemberListRequestInit>;
declare interface MemberListRequestInit {
    linearizable?: boolean | undefined;
}
declare interface MemberListResponse {
    header: ResponseHeader | undefined;
    members: Member[];
}
declare const MemberListResponse: Codec<MemberListResponse, MemberListResponseInit>;
declare interface MemberListResponseInit {
    header?: ResponseHeaderInit | undefined;
    members?: readonly MemberInit[] | undefined;
}
declare interface MemberPromoteRequest {
    ID: bigint;
}
declare const MemberPromoteRequest: Codec<MemberPromoteRequest, MemberPromoteRequestInit>;
declare interface MemberPromoteRequestInit {
    ID?: bigint | undefined;
}
declare interface MemberPromoteResponse {
    header: ResponseHeader | undefined;
    members: Member[];
}
declare const MemberPromoteResponse: Codec<MemberPromoteResponse, MemberPromoteResponseInit>;
declare interface MemberPromoteResponseInit {
    header?: ResponseHeaderInit | undefined;
    members?: readonly MemberInit[] | undefined;
}
declare interface MemberRemoveRequest {
    ID: bigint;
}
declare const MemberRemoveRequest: Codec<MemberRemoveRequest, MemberRemoveRequestInit>;
declare interface MemberRemoveRequestInit {
    ID?: bigint | undefined;
}
declare interface MemberRemoveResponse {
    header: ResponseHeader | undefined;
    members: Member[];
}
declare const MemberRemoveResponse: Codec<MemberRemoveResponse, MemberRemoveResponseInit>;
declare interface MemberRemoveResponseInit {
    header?: ResponseHeaderInit | undefined;
    members?: readonly MemberInit[] | undefined;
}
declare interface MemberUpdateRequest {
    ID: bigint;
    peerURLs: string[];
}
declare const MemberUpdateRequest: Codec<MemberUpdateRequest, MemberUpdateRequestInit>;
declare interface MemberUpdateRequestInit {
    ID?: bigint | undefined;
    peerURLs?: readonly string[] | undefined;
}
declare interface MemberUpdateResponse {
    header: ResponseHeader | undefined;
    members: Member[];
}
declare const MemberUpdateResponse: Codec<MemberUpdateResponse, MemberUpdateResponseInit>;
declare interface MemberUpdateResponseInit {
    header?: ResponseHeaderInit | undefined;
    members?: readonly MemberInit[] | undefined;
}
declare interface MethodDescriptor<Req, ReqInit, Res, ResInit> {
    readonly path: string;
    readonly request: Codec<Req, ReqInit>;
    readonly response: Codec<Res, ResInit>;
    readonly requestStream: boolean;
    readonly responseStream: boolean;
}
declare type MethodOf<M> = M extends MethodDescriptor<infer _Req, infer ReqInit, infer Res, infer _ResInit> ? M["requestStream"] extends true ? BidiMethod<ReqInit, Res> : M["responseStream"] extends true ? ServerStreamMethod<ReqInit, Res> : UnaryMethod<ReqInit, Res> : never;
declare interface MoveLeaderRequest {
    targetID: bigint;
}
declare const MoveLeaderRequest: Codec<MoveLeaderRequest, MoveLeaderRequestInit>;
declare interface MoveLeaderRequestInit {
    targetID?: bigint | undefined;
}
declare interface MoveLeaderResponse {
    header: ResponseHeader | undefined;
}
declare const MoveLeaderResponse: Codec<MoveLeaderResponse, MoveLeaderResponseInit>;
declare interface MoveLeaderResponseInit {
    header?: ResponseHeaderInit | undefined;
}
declare interface Partition {
    number: number;
    leaderMemberId: bigint;
    term: number;
    appliedIndex: number;
    revision: number;
    keys: number;
    sizeBytes: number;
    voters: bigint[];
    learners: bigint[];
    slots: number;
}
declare const Partition: Codec<Partition, PartitionInit>;
declare interface PartitionBalanceRequest {
    replicationFactor: number;
}
declare const PartitionBalanceRequest: Codec<PartitionBalanceRequest, PartitionBalanceRequestInit>;
declare interface PartitionBalanceRequestInit {
    replicationFactor?: number | undefined;
}
declare interface PartitionBalanceResponse {
    header: ResponseHeader | undefined;
    replicationFactor: number;
    replicasToMove: number;
}
declare const PartitionBalanceResponse: Codec<PartitionBalanceResponse, PartitionBalanceResponseInit>;
declare interface PartitionBalanceResponseInit {
    header?: ResponseHeaderInit | undefined;
    replicationFactor?: number | undefined;
    replicasToMove?: number | undefined;
}
declare interface PartitionInit {
    number?: number | undefined;
    leaderMemberId?: bigint | undefined;
    term?: number | undefined;
    appliedIndex?: number | undefined;
    revision?: number | undefined;
    keys?: number | undefined;
    sizeBytes?: number | undefined;
    voters?: readonly bigint[] | undefined;
    learners?: readonly bigint[] | undefined;
    slots?: number | undefined;
}
declare interface PartitionListRequest {
}
declare const PartitionListRequest: Codec<PartitionListRequest, PartitionListRequestInit>;
declare interface PartitionListRequestInit {
}
declare interface PartitionListResponse {
    header: ResponseHeader | undefined;
    partitions: Partition[];
    keyMove: KeyMove | undefined;
}
declare const PartitionListResponse: Codec<PartitionListResponse, PartitionListResponseInit>;
declare interface PartitionListResponseInit {
    header?: ResponseHeaderInit | undefined;
    partitions?: readonly PartitionInit[] | undefined;
    keyMove?: KeyMoveInit | undefined;
}
declare interface PartitionMergeRequest {
    from: number;
    into: number;
    noWait: boolean;
}
declare const PartitionMergeRequest: Codec<PartitionMergeRequest, PartitionMergeRequestInit>;
declare interface PartitionMergeRequestInit {
    from?: number | undefined;
    into?: number | undefined;
    noWait?: boolean | undefined;
}
declare interface PartitionMergeResponse {
    header: ResponseHeader | undefined;
    pending: boolean;
}
declare const PartitionMergeResponse: Codec<PartitionMergeResponse, PartitionMergeResponseInit>;
declare interface PartitionMergeResponseInit {
    header?: ResponseHeaderInit | undefined;
    pending?: boolean | undefined;
}
declare interface PartitionMoveRequest {
    partition: number;
    fromMember: bigint;
    toMember: bigint;
}
declare const PartitionMoveRequest: Codec<PartitionMoveRequest, PartitionMoveRequestInit>;
declare interface PartitionMoveRequestInit {
    partition?: number | undefined;
    fromMember?: bigint | undefined;
    toMember?: bigint | undefined;
}
declare interface PartitionMoveResponse {
    header: ResponseHeader | undefined;
    wanted: bigint[];
}
declare const PartitionMoveResponse: Codec<PartitionMoveResponse, PartitionMoveResponseInit>;
declare interface PartitionMoveResponseInit {
    header?: ResponseHeaderInit | undefined;
    wanted?: readonly bigint[] | undefined;
}
declare interface PartitionRingRequest {
}
declare const PartitionRingRequest: Codec<PartitionRingRequest, PartitionRingRequestInit>;
declare interface PartitionRingRequestInit {
}
declare interface PartitionRingResponse {
    header: ResponseHeader | undefined;
    replicationFactor: number;
    members: RingMember[];
    partitions: RingPartition[];
    keyMove: KeyMove | undefined;
}
declare const PartitionRingResponse: Codec<PartitionRingResponse, PartitionRingResponseInit>;
declare interface PartitionRingResponseInit {
    header?: ResponseHeaderInit | undefined;
    replicationFactor?: number | undefined;
    members?: readonly RingMemberInit[] | undefined;
    partitions?: readonly RingPartitionInit[] | undefined;
    keyMove?: KeyMoveInit | undefined;
}
export declare const Partitions: ServiceClientConstructor<{
    readonly list: {
        readonly path: "/hexkeep.v1.Partitions/List";
        readonly request: Codec<PartitionListRequest, PartitionListRequestInit>;
        readonly response: Codec<PartitionListResponse, PartitionListResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly locate: {
        readonly path: "/hexkeep.v1.Partitions/Locate";
        readonly request: Codec<LocateRequest, LocateRequestInit>;
        readonly response: Codec<LocateResponse, LocateResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly show: {
        readonly path: "/hexkeep.v1.Partitions/Show";
        readonly request: Codec<PartitionShowRequest, PartitionShowRequestInit>;
        readonly response: Codec<PartitionShowResponse, PartitionShowResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly ring: {
        readonly path: "/hexkeep.v1.Partitions/Ring";
        readonly request: Codec<PartitionRingRequest, PartitionRingRequestInit>;
        readonly response: Codec<PartitionRingResponse, PartitionRingResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly move: {
        readonly path: "/hexkeep.v1.Partitions/Move";
        readonly request: Codec<PartitionMoveRequest, PartitionMoveRequestInit>;
        readonly response: Codec<PartitionMoveResponse, PartitionMoveResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly balance: {
        readonly path: "/hexkeep.v1.Partitions/Balance";
        readonly request: Codec<PartitionBalanceRequest, PartitionBalanceRequestInit>;
        readonly response: Codec<PartitionBalanceResponse, PartitionBalanceResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly split: {
        readonly path: "/hexkeep.v1.Partitions/Split";
        readonly request: Codec<PartitionSplitRequest, PartitionSplitRequestInit>;
        readonly response: Codec<PartitionSplitResponse, PartitionSplitResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly merge: {
        readonly path: "/hexkeep.v1.Partitions/Merge";
        readonly request: Codec<PartitionMergeRequest, PartitionMergeRequestInit>;
        readonly response: Codec<PartitionMergeResponse, PartitionMergeResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
}>;
declare interface PartitionShowRequest {
    partition: number;
}
declare const PartitionShowRequest: Codec<PartitionShowRequest, PartitionShowRequestInit>;
declare interface PartitionShowRequestInit {
    partition?: number | undefined;
}
declare interface PartitionShowResponse {
    header: ResponseHeader | undefined;
    partition: number;
    leaderMemberId: bigint;
    commitIndex: number;
    replicas: Replica[];
}
declare const PartitionShowResponse: Codec<PartitionShowResponse, PartitionShowResponseInit>;
declare interface PartitionShowResponseInit {
    header?: ResponseHeaderInit | undefined;
    partition?: number | undefined;
    leaderMemberId?: bigint | undefined;
    commitIndex?: number | undefined;
    replicas?: readonly ReplicaInit[] | undefined;
}
declare interface PartitionSplitRequest {
    from: number;
    to: number;
    noWait: boolean;
}
declare const PartitionSplitRequest: Codec<PartitionSplitRequest, PartitionSplitRequestInit>;
declare interface PartitionSplitRequestInit {
    from?: number | undefined;
    to?: number | undefined;
    noWait?: boolean | undefined;
}
declare interface PartitionSplitResponse {
    header: ResponseHeader | undefined;
    pending: boolean;
}
declare const PartitionSplitResponse: Codec<PartitionSplitResponse, PartitionSplitResponseInit>;
declare interface PartitionSplitResponseInit {
    header?: ResponseHeaderInit | undefined;
    pending?: boolean | undefined;
}
declare interface Permission {
    permType: Type;
    key: Uint8Array;
    rangeEnd: Uint8Array;
}
declare const Permission: Codec<Permission, PermissionInit>;
declare interface PermissionInit {
    permType?: Type | undefined;
    key?: Uint8Array | undefined;
    rangeEnd?: Uint8Array | undefined;
}
export declare const Pipeline: ServiceClientConstructor<{
    readonly run: {
        readonly path: "/hexkeep.v1.Pipeline/Run";
        readonly request: Codec<PipelineRequest, PipelineRequestInit>;
        readonly response: Codec<PipelineResponse, PipelineResponseInit>;
        readonly requestStream: true;
        readonly responseStream: true;
    };
}>;
declare interface PipelinedAnswer {
    number: number;
    response: Uint8Array;
    code: number;
    error: string;
}
declare const PipelinedAnswer: Codec<PipelinedAnswer, PipelinedAnswerInit>;
declare interface PipelinedAnswerInit {
    number?: number | undefined;
    response?: Uint8Array | undefined;
    code?: number | undefined;
    error?: string | undefined;
}
declare interface PipelinedCall {
    number: number;
    method: string;
    request: Uint8Array;
    timeoutMs: number;
    metadata: PipelinedMetadata[];
}
declare const PipelinedCall: Codec<PipelinedCall, PipelinedCallInit>;
declare interface PipelinedCallInit {
    number?: number | undefined;
    method?: string | undefined;
    request?: Uint8Array | undefined;
    timeoutMs?: number | undefined;
    metadata?: readonly PipelinedMetadataInit[] | undefined;
}
declare interface PipelinedMetadata {
    name: string;
    value: string;
}
declare const PipelinedMetadata: Codec<PipelinedMetadata, PipelinedMetadataInit>;
declare interface PipelinedMetadataInit {
    name?: string | undefined;
    value?: string | undefined;
}
declare interface PipelineRequest {
    calls: PipelinedCall[];
    cancelled: number[];
}
declare const PipelineRequest: Codec<PipelineRequest, PipelineRequestInit>;
declare interface PipelineRequestInit {
    calls?: readonly PipelinedCallInit[] | undefined;
    cancelled?: readonly number[] | undefined;
}
declare interface PipelineResponse {
    answers: PipelinedAnswer[];
}
declare const PipelineResponse: Codec<PipelineResponse, PipelineResponseInit>;
declare interface PipelineResponseInit {
    answers?: readonly PipelinedAnswerInit[] | undefined;
}
declare interface ProclaimRequest {
    leader: LeaderKey | undefined;
    value: Uint8Array;
}
declare const ProclaimRequest: Codec<ProclaimRequest, ProclaimRequestInit>;
declare interface ProclaimRequestInit {
    leader?: LeaderKeyInit | undefined;
    value?: Uint8Array | undefined;
}
declare interface ProclaimResponse {
    header: ResponseHeader | undefined;
}
declare const ProclaimResponse: Codec<ProclaimResponse, ProclaimResponseInit>;
declare interface ProclaimResponseInit {
    header?: ResponseHeaderInit | undefined;
}
declare interface PutRequest {
    key: Uint8Array;
    value: Uint8Array;
    lease: bigint;
    prevKv: boolean;
    ignoreValue: boolean;
    ignoreLease: boolean;
}
declare const PutRequest: Codec<PutRequest, PutRequestInit>;
declare interface PutRequestInit {
    key?: Uint8Array | undefined;
    value?: Uint8Array | undefined;
    lease?: bigint | undefined;
    prevKv?: boolean | undefined;
    ignoreValue?: boolean | undefined;
    ignoreLease?: boolean | undefined;
}
declare interface PutResponse {
    header: ResponseHeader | undefined;
    prevKv: KeyValue | undefined;
}
declare const PutResponse: Codec<PutResponse, PutResponseInit>;
declare interface PutResponseInit {
    header?: ResponseHeaderInit | undefined;
    prevKv?: KeyValueInit | undefined;
}
declare interface RangeRequest {
    key: Uint8Array;
    rangeEnd: Uint8Array;
    limit: number;
    revision: number;
    sortOrder: SortOrder;
    sortTarget: SortTarget;
    serializable: boolean;
    keysOnly: boolean;
    countOnly: boolean;
    minModRevision: number;
    maxModRevision: number;
    minCreateRevision: number;
    maxCreateRevision: number;
}
declare const RangeRequest: Codec<RangeRequest, RangeRequestInit>;
declare interface RangeRequestInit {
    key?: Uint8Array | undefined;
    rangeEnd?: Uint8Array | undefined;
    limit?: number | undefined;
    revision?: number | undefined;
    sortOrder?: SortOrder | undefined;
    sortTarget?: SortTarget | undefined;
    serializable?: boolean | undefined;
    keysOnly?: boolean | undefined;
    countOnly?: boolean | undefined;
    minModRevision?: number | undefined;
    maxModRevision?: number | undefined;
    minCreateRevision?: number | undefined;
    maxCreateRevision?: number | undefined;
}
declare interface RangeResponse {
    header: ResponseHeader | undefined;
    kvs: KeyValue[];
    more: boolean;
    count: number;
}
declare const RangeResponse: Codec<RangeResponse, RangeResponseInit>;
declare interface RangeResponseInit {
    header?: ResponseHeaderInit | undefined;
    kvs?: readonly KeyValueInit[] | undefined;
    more?: boolean | undefined;
    count?: number | undefined;
}
declare const Reader: typeof protobuf_2.Reader;
declare type Reader = protobuf_2.Reader;
declare interface Replica {
    memberId: bigint;
    name: string;
    zone: string;
    votes: boolean;
    wanted: boolean;
    matchIndex: number;
    active: boolean;
}
declare const Replica: Codec<Replica, ReplicaInit>;
declare interface ReplicaInit {
    memberId?: bigint | undefined;
    name?: string | undefined;
    zone?: string | undefined;
    votes?: boolean | undefined;
    wanted?: boolean | undefined;
    matchIndex?: number | undefined;
    active?: boolean | undefined;
}
declare interface RequestOp {
    requestRange: RangeRequest | undefined;
    requestPut: PutRequest | undefined;
    requestDeleteRange: DeleteRangeRequest | undefined;
    requestTxn: TxnRequest | undefined;
}
declare const RequestOp: Codec<RequestOp, RequestOpInit>;
declare interface RequestOpInit {
    requestRange?: RangeRequestInit | undefined;
    requestPut?: PutRequestInit | undefined;
    requestDeleteRange?: DeleteRangeRequestInit | undefined;
    requestTxn?: TxnRequestInit | undefined;
}
declare interface ResignRequest {
    leader: LeaderKey | undefined;
}
declare const ResignRequest: Codec<ResignRequest, ResignRequestInit>;
declare interface ResignRequestInit {
    leader?: LeaderKeyInit | undefined;
}
declare interface ResignResponse {
    header: ResponseHeader | undefined;
}
declare const ResignResponse: Codec<ResignResponse, ResignResponseInit>;
declare interface ResignResponseInit {
    header?: ResponseHeaderInit | undefined;
}
declare interface ResponseHeader {
    clusterId: bigint;
    memberId: bigint;
    revision: number;
    raftTerm: number;
}
declare const ResponseHeader: Codec<ResponseHeader, ResponseHeaderInit>;
declare interface ResponseHeaderInit {
    clusterId?: bigint | undefined;
    memberId?: bigint | undefined;
    revision?: number | undefined;
    raftTerm?: number | undefined;
}
declare interface ResponseOp {
    responseRange: RangeResponse | undefined;
    responsePut: PutResponse | undefined;
    responseDeleteRange: DeleteRangeResponse | undefined;
    responseTxn: TxnResponse | undefined;
}
declare const ResponseOp: Codec<ResponseOp, ResponseOpInit>;
declare interface ResponseOpInit {
    responseRange?: RangeResponseInit | undefined;
    responsePut?: PutResponseInit | undefined;
    responseDeleteRange?: DeleteRangeResponseInit | undefined;
    responseTxn?: TxnResponseInit | undefined;
}
declare interface RingMember {
    memberId: bigint;
    name: string;
    zone: string;
    replicas: number;
    leads: number;
    down: boolean;
}
declare const RingMember: Codec<RingMember, RingMemberInit>;
declare interface RingMemberInit {
    memberId?: bigint | undefined;
    name?: string | undefined;
    zone?: string | undefined;
    replicas?: number | undefined;
    leads?: number | undefined;
    down?: boolean | undefined;
}
declare interface RingPartition {
    number: number;
    position: number;
    leaderMemberId: bigint;
    voters: bigint[];
    wanted: bigint[];
    target: bigint[];
    slots: number;
}
declare const RingPartition: Codec<RingPartition, RingPartitionInit>;
declare interface RingPartitionInit {
    number?: number | undefined;
    position?: number | undefined;
    leaderMemberId?: bigint | undefined;
    voters?: readonly bigint[] | undefined;
    wanted?: readonly bigint[] | undefined;
    target?: readonly bigint[] | undefined;
    slots?: number | undefined;
}
declare interface RoutesRequest {
}
declare const RoutesRequest: Codec<RoutesRequest, RoutesRequestInit>;
declare interface RoutesRequestInit {
}
declare interface RoutesResponse {
    partitions: number;
    rules: RoutingRule[];
    rulesVersion: number;
    leads: number[];
    slots: SlotRun[];
}
declare const RoutesResponse: Codec<RoutesResponse, RoutesResponseInit>;
declare interface RoutesResponseInit {
    partitions?: number | undefined;
    rules?: readonly RoutingRuleInit[] | undefined;
    rulesVersion?: number | undefined;
    leads?: readonly number[] | undefined;
    slots?: readonly SlotRunInit[] | undefined;
}
export declare const Routing: ServiceClientConstructor<{
    readonly list: {
        readonly path: "/hexkeep.v1.Routing/List";
        readonly request: Codec<RoutingListRequest, RoutingListRequestInit>;
        readonly response: Codec<RoutingListResponse, RoutingListResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly check: {
        readonly path: "/hexkeep.v1.Routing/Check";
        readonly request: Codec<RoutingCheckRequest, RoutingCheckRequestInit>;
        readonly response: Codec<RoutingCheckResponse, RoutingCheckResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly add: {
        readonly path: "/hexkeep.v1.Routing/Add";
        readonly request: Codec<RoutingAddRequest, RoutingAddRequestInit>;
        readonly response: Codec<RoutingAddResponse, RoutingAddResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly remove: {
        readonly path: "/hexkeep.v1.Routing/Remove";
        readonly request: Codec<RoutingRemoveRequest, RoutingRemoveRequestInit>;
        readonly response: Codec<RoutingRemoveResponse, RoutingRemoveResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
}>;
declare interface RoutingAddRequest {
    rule: RoutingRule | undefined;
    noWait: boolean;
}
declare const RoutingAddRequest: Codec<RoutingAddRequest, RoutingAddRequestInit>;
declare interface RoutingAddRequestInit {
    rule?: RoutingRuleInit | undefined;
    noWait?: boolean | undefined;
}
declare interface RoutingAddResponse {
    header: ResponseHeader | undefined;
    rules: RoutingRule[];
    pending: boolean;
}
declare const RoutingAddResponse: Codec<RoutingAddResponse, RoutingAddResponseInit>;
declare interface RoutingAddResponseInit {
    header?: ResponseHeaderInit | undefined;
    rules?: readonly RoutingRuleInit[] | undefined;
    pending?: boolean | undefined;
}
declare interface RoutingCheckRequest {
    rule: RoutingRule | undefined;
}
declare const RoutingCheckRequest: Codec<RoutingCheckRequest, RoutingCheckRequestInit>;
declare interface RoutingCheckRequestInit {
    rule?: RoutingRuleInit | undefined;
}
declare interface RoutingCheckResponse {
    header: ResponseHeader | undefined;
    refused: string;
    keys: number;
    example: Uint8Array;
    more: boolean;
}
declare const RoutingCheckResponse: Codec<RoutingCheckResponse, RoutingCheckResponseInit>;
declare interface RoutingCheckResponseInit {
    header?: ResponseHeaderInit | undefined;
    refused?: string | undefined;
    keys?: number | undefined;
    example?: Uint8Array | undefined;
    more?: boolean | undefined;
}
declare interface RoutingListRequest {
}
declare const RoutingListRequest: Codec<RoutingListRequest, RoutingListRequestInit>;
declare interface RoutingListRequestInit {
}
declare interface RoutingListResponse {
    header: ResponseHeader | undefined;
    rules: RoutingRule[];
    version: number;
    pending: boolean;
    keysMoved: number;
}
declare const RoutingListResponse: Codec<RoutingListResponse, RoutingListResponseInit>;
declare interface RoutingListResponseInit {
    header?: ResponseHeaderInit | undefined;
    rules?: readonly RoutingRuleInit[] | undefined;
    version?: number | undefined;
    pending?: boolean | undefined;
    keysMoved?: number | undefined;
}
declare interface RoutingRemoveRequest {
    prefix: Uint8Array;
    noWait: boolean;
}
declare const RoutingRemoveRequest: Codec<RoutingRemoveRequest, RoutingRemoveRequestInit>;
declare interface RoutingRemoveRequestInit {
    prefix?: Uint8Array | undefined;
    noWait?: boolean | undefined;
}
declare interface RoutingRemoveResponse {
    header: ResponseHeader | undefined;
    rules: RoutingRule[];
    pending: boolean;
}
declare const RoutingRemoveResponse: Codec<RoutingRemoveResponse, RoutingRemoveResponseInit>;
declare interface RoutingRemoveResponseInit {
    header?: ResponseHeaderInit | undefined;
    rules?: readonly RoutingRuleInit[] | undefined;
    pending?: boolean | undefined;
}
declare interface RoutingRule {
    prefix: Uint8Array;
    segments: number;
}
declare const RoutingRule: Codec<RoutingRule, RoutingRuleInit>;
declare interface RoutingRuleInit {
    prefix?: Uint8Array | undefined;
    segments?: number | undefined;
}
export declare const Server: ServiceClientConstructor<{
    readonly describe: {
        readonly path: "/hexkeep.v1.Server/Describe";
        readonly request: Codec<DescribeRequest, DescribeRequestInit>;
        readonly response: Codec<DescribeResponse, DescribeResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly routes: {
        readonly path: "/hexkeep.v1.Server/Routes";
        readonly request: Codec<RoutesRequest, RoutesRequestInit>;
        readonly response: Codec<RoutesResponse, RoutesResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
}>;
export declare interface ServerStreamMethod<Req, Res> {
    (request: Req, options?: Partial<grpc.CallOptions>): grpc.ClientReadableStream<Res>;
    (request: Req, metadata: grpc.Metadata, options?: Partial<grpc.CallOptions>): grpc.ClientReadableStream<Res>;
}
export declare type ServiceClient<Service> = grpc.Client & {
    readonly [Name in keyof Service]: MethodOf<Service[Name]>;
};
export declare interface ServiceClientConstructor<Service> {
    new (address: string, credentials: grpc.ChannelCredentials, options?: grpc.ClientOptions): ServiceClient<Service>;
    readonly service: grpc.ServiceDefinition;
}
declare const ServingStatus: {
    readonly UNKNOWN: 0;
    readonly SERVING: 1;
    readonly NOT_SERVING: 2;
    readonly SERVICE_UNKNOWN: 3;
};
declare type ServingStatus = (typeof ServingStatus)[keyof typeof ServingStatus];
declare interface SessionGrantRequest {
    ttlMs: number;
    lease: bigint;
}
declare const SessionGrantRequest: Codec<SessionGrantRequest, SessionGrantRequestInit>;
declare interface SessionGrantRequestInit {
    ttlMs?: number | undefined;
    lease?: bigint | undefined;
}
declare interface SessionGrantResponse {
    header: ResponseHeader | undefined;
    lease: bigint;
    ttlMs: number;
}
declare const SessionGrantResponse: Codec<SessionGrantResponse, SessionGrantResponseInit>;
declare interface SessionGrantResponseInit {
    header?: ResponseHeaderInit | undefined;
    lease?: bigint | undefined;
    ttlMs?: number | undefined;
}
declare interface SessionKeepRequest {
    lease: bigint;
    graceMs: number;
}
declare const SessionKeepRequest: Codec<SessionKeepRequest, SessionKeepRequestInit>;
declare interface SessionKeepRequestInit {
    lease?: bigint | undefined;
    graceMs?: number | undefined;
}
declare interface SessionKeepResponse {
    lease: bigint;
    ttlMs: number;
}
declare const SessionKeepResponse: Codec<SessionKeepResponse, SessionKeepResponseInit>;
declare interface SessionKeepResponseInit {
    lease?: bigint | undefined;
    ttlMs?: number | undefined;
}
export declare const Sessions: ServiceClientConstructor<{
    readonly grant: {
        readonly path: "/hexkeep.v1.Sessions/Grant";
        readonly request: Codec<SessionGrantRequest, SessionGrantRequestInit>;
        readonly response: Codec<SessionGrantResponse, SessionGrantResponseInit>;
        readonly requestStream: false;
        readonly responseStream: false;
    };
    readonly keep: {
        readonly path: "/hexkeep.v1.Sessions/Keep";
        readonly request: Codec<SessionKeepRequest, SessionKeepRequestInit>;
        readonly response: Codec<SessionKeepResponse, SessionKeepResponseInit>;
        readonly requestStream: true;
        readonly responseStream: true;
    };
}>;
declare interface SlotRun {
    first: number;
    partition: number;
}
declare const SlotRun: Codec<SlotRun, SlotRunInit>;
declare interface SlotRunInit {
    first?: number | undefined;
    partition?: number | undefined;
}
declare interface SnapshotRequest {
}
declare const SnapshotRequest: Codec<SnapshotRequest, SnapshotRequestInit>;
declare interface SnapshotRequestInit {
}
declare interface SnapshotResponse {
    header: ResponseHeader | undefined;
    remainingBytes: number;
    blob: Uint8Array;
    version: string;
}
declare const SnapshotResponse: Codec<SnapshotResponse, SnapshotResponseInit>;
declare interface SnapshotResponseInit {
    header?: ResponseHeaderInit | undefined;
    remainingBytes?: number | undefined;
    blob?: Uint8Array | undefined;
    version?: string | undefined;
}
declare const SortOrder: {
    readonly NONE: 0;
    readonly ASCEND: 1;
    readonly DESCEND: 2;
};
declare type SortOrder = (typeof SortOrder)[keyof typeof SortOrder];
declare const SortTarget: {
    readonly KEY: 0;
    readonly VERSION: 1;
    readonly CREATE: 2;
    readonly MOD: 3;
    readonly VALUE: 4;
};
declare type SortTarget = (typeof SortTarget)[keyof typeof SortTarget];
declare interface StatusRequest {
}
declare const StatusRequest: Codec<StatusRequest, StatusRequestInit>;
declare interface StatusRequestInit {
}
declare interface StatusResponse {
    header: ResponseHeader | undefined;
    version: string;
    dbSize: number;
    leader: bigint;
    raftIndex: number;
    raftTerm: number;
    raftAppliedIndex: number;
    errors: string[];
    dbSizeInUse: number;
    isLearner: boolean;
    storageVersion: string;
    dbSizeQuota: number;
    downgradeInfo: DowngradeInfo | undefined;
}
declare const StatusResponse: Codec<StatusResponse, StatusResponseInit>;
declare interface StatusResponseInit {
    header?: ResponseHeaderInit | undefined;
    version?: string | undefined;
    dbSize?: number | undefined;
    leader?: bigint | undefined;
    raftIndex?: number | undefined;
    raftTerm?: number | undefined;
    raftAppliedIndex?: number | undefined;
    errors?: readonly string[] | undefined;
    dbSizeInUse?: number | undefined;
    isLearner?: boolean | undefined;
    storageVersion?: string | undefined;
    dbSizeQuota?: number | undefined;
    downgradeInfo?: DowngradeInfoInit | undefined;
}
declare interface TxnRequest {
    compare: Compare[];
    success: RequestOp[];
    failure: RequestOp[];
}
declare const TxnRequest: Codec<TxnRequest, TxnRequestInit>;
declare interface TxnRequestInit {
    compare?: readonly CompareInit[] | undefined;
    success?: readonly RequestOpInit[] | undefined;
    failure?: readonly RequestOpInit[] | undefined;
}
declare interface TxnResponse {
    header: ResponseHeader | undefined;
    succeeded: boolean;
    responses: ResponseOp[];
}
declare const TxnResponse: Codec<TxnResponse, TxnResponseInit>;
declare interface TxnResponseInit {
    header?: ResponseHeaderInit | undefined;
    succeeded?: boolean | undefined;
    responses?: readonly ResponseOpInit[] | undefined;
}
declare const Type: {
    readonly READ: 0;
    readonly WRITE: 1;
    readonly READWRITE: 2;
};
declare type Type = (typeof Type)[keyof typeof Type];
export declare interface UnaryMethod<Req, Res> {
    (request: Req, metadata: grpc.Metadata, callback: grpc.requestCallback<Res>): grpc.ClientUnaryCall;
    (request: Req, metadata: grpc.Metadata, options: Partial<grpc.CallOptions>, callback: grpc.requestCallback<Res>): grpc.ClientUnaryCall;
    (request: Req, callback: grpc.requestCallback<Res>): grpc.ClientUnaryCall;
}
declare interface UnlockRequest {
    key: Uint8Array;
}
declare const UnlockRequest: Codec<UnlockRequest, UnlockRequestInit>;
declare interface UnlockRequestInit {
    key?: Uint8Array | undefined;
}
declare interface UnlockResponse {
    header: ResponseHeader | undefined;
}
declare const UnlockResponse: Codec<UnlockResponse, UnlockResponseInit>;
declare interface UnlockResponseInit {
    header?: ResponseHeaderInit | undefined;
}
declare interface UserAddOptions {
    noPassword: boolean;
}
declare const UserAddOptions: Codec<UserAddOptions, UserAddOptionsInit>;
declare interface UserAddOptionsInit {
    noPassword?: boolean | undefined;
}
export declare const Watch: ServiceClientConstructor<{
    readonly watch: {
        readonly path: "/etcdserverpb.Watch/Watch";
        readonly request: Codec<WatchRequest, WatchRequestInit>;
        readonly response: Codec<WatchResponse, WatchResponseInit>;
        readonly requestStream: true;
        readonly responseStream: true;
    };
}>;
declare interface WatchCancelRequest {
    watchId: number;
}
declare const WatchCancelRequest: Codec<WatchCancelRequest, WatchCancelRequestInit>;
declare interface WatchCancelRequestInit {
    watchId?: number | undefined;
}
declare interface WatchCreateRequest {
    key: Uint8Array;
    rangeEnd: Uint8Array;
    startRevision: number;
    progressNotify: boolean;
    filters: FilterType[];
    prevKv: boolean;
    watchId: number;
    fragment: boolean;
}
declare const WatchCreateRequest: Codec<WatchCreateRequest, WatchCreateRequestInit>;
declare interface WatchCreateRequestInit {
    key?: Uint8Array | undefined;
    rangeEnd?: Uint8Array | undefined;
    startRevision?: number | undefined;
    progressNotify?: boolean | undefined;
    filters?: readonly FilterType[] | undefined;
    prevKv?: boolean | undefined;
    watchId?: number | undefined;
    fragment?: boolean | undefined;
}
declare interface WatchProgressRequest {
}
declare const WatchProgressRequest: Codec<WatchProgressRequest, WatchProgressRequestInit>;
declare interface WatchProgressRequestInit {
}
declare interface WatchRequest {
    createRequest: WatchCreateRequest | undefined;
    cancelRequest: WatchCancelRequest | undefined;
    progressRequest: WatchProgressRequest | undefined;
}
declare const WatchRequest: Codec<WatchRequest, WatchRequestInit>;
declare interface WatchRequestInit {
    createRequest?: WatchCreateRequestInit | undefined;
    cancelRequest?: WatchCancelRequestInit | undefined;
    progressRequest?: WatchProgressRequestInit | undefined;
}
declare interface WatchResponse {
    header: ResponseHeader | undefined;
    watchId: number;
    created: boolean;
    canceled: boolean;
    compactRevision: number;
    cancelReason: string;
    fragment: boolean;
    events: Event_2[];
}
declare const WatchResponse: Codec<WatchResponse, WatchResponseInit>;
declare interface WatchResponseInit {
    header?: ResponseHeaderInit | undefined;
    watchId?: number | undefined;
    created?: boolean | undefined;
    canceled?: boolean | undefined;
    compactRevision?: number | undefined;
    cancelReason?: string | undefined;
    fragment?: boolean | undefined;
    events?: readonly EventInit[] | undefined;
}
declare const Writer: typeof protobuf_2.Writer;
declare type Writer = protobuf_2.Writer;
export {};
