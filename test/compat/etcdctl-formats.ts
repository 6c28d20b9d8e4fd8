// The etcdctl commands that print a response, in every output format, against a single member.

import { AuthService } from '../../proto/gen/auth.js';
import {
  AlarmAction,
  AlarmType,
  ClusterService,
  KVService,
  LeaseService,
  MaintenanceService,
  ResponseHeader,
} from '../../proto/gen/rpc.js';
import type { Caller } from '../support/harness/rpc.js';
import { etcdctl } from './etcdctl.js';
import { ETCD_MINOR, ETCDCTL_MINOR } from './releases.js';
import { type Session, type Step, since } from './session.js';

const FORMATS = ['simple', 'json', 'fields', 'table', 'protobuf'];
const LEASE = 0x77n;
/** etcdctl encodes only the header of some responses. */
const HEADER_ONLY = { response: ResponseHeader };

interface Command {
  readonly line: string;
  /** Decodes the format `protobuf`. */
  readonly method?: { readonly response: { decode(bytes: Uint8Array): unknown } };
  readonly stdin?: string;
  readonly before?: (caller: Caller) => Promise<unknown>;
  /** The first minor release of etcd that responds like Hexkeep. */
  readonly since?: number;
}

async function raiseAlarm(caller: Caller): Promise<unknown> {
  const memberID = (await caller.unary(MaintenanceService.status, {})).header?.memberId;
  return caller.unary(MaintenanceService.alarm, { action: AlarmAction.ACTIVATE, alarm: AlarmType.NOSPACE, memberID });
}

const COMMANDS: readonly Command[] = [
  { line: 'put k v --prev-kv', method: KVService.put },
  { line: 'get k', method: KVService.range },
  { line: 'txn', stdin: 'value("k") = "v"\n\nput k w\nget k\ndel none\n\n\n', method: KVService.txn },
  { line: 'del k --prev-kv', method: KVService.deleteRange },
  {
    line: 'lease list',
    method: HEADER_ONLY,
    before: (caller) => caller.unary(LeaseService.leaseGrant, { ID: LEASE, TTL: 600 }),
  },
  { line: 'lease timetolive 77 --keys', method: HEADER_ONLY },
  { line: 'lease keep-alive 77 --once', method: HEADER_ONLY },
  { line: 'lease revoke 77', method: LeaseService.leaseRevoke },
  { line: 'member list', method: ClusterService.memberList },
  { line: 'endpoint health' },
  { line: 'endpoint status' },
  { line: 'endpoint hashkv' },
  { line: 'alarm list', method: MaintenanceService.alarm, before: raiseAlarm, since: 6 },
  { line: 'alarm disarm', method: MaintenanceService.alarm },
  { line: 'role add r', method: AuthService.roleAdd },
  { line: 'role grant-permission r read a b', method: AuthService.roleGrantPermission },
  { line: 'role get r', method: AuthService.roleGet },
  { line: 'role list', method: AuthService.roleList },
  { line: 'user add u --no-password', method: AuthService.userAdd },
  { line: 'user grant-role u r', method: AuthService.userGrantRole },
  { line: 'user get u', method: AuthService.userGet },
  { line: 'user list', method: AuthService.userList },
  { line: 'user revoke-role u r', method: AuthService.userRevokeRole },
  { line: 'user delete u', method: AuthService.userDelete },
  { line: 'role revoke-permission r a b', method: AuthService.roleRevokePermission },
  { line: 'role delete r', method: AuthService.roleDelete },
  ...(ETCDCTL_MINOR > 4 && ETCD_MINOR > 4 ? [{ line: 'auth status', method: AuthService.authStatus }] : []),
];

/** The reports on an endpoint consist of versions, sizes, indexes and hashes, so only their shape is compared. */
const shapeOf = (text: string): string => text.replace(/\d+(\.\d+)*/g, '#').replace(/# [kMG]?B/g, '<size>');

function stepOf({ line, method, stdin = '', before, since: minor = 0 }: Command, format: string): Step {
  const run = async (session: Session): Promise<unknown> => {
    await before?.(session.cluster.caller(session.member(0)));
    const { code, out, err } = await etcdctl(session, [...line.split(' '), '-w', format], { stdin });
    if (line.startsWith('endpoint')) return { code, text: shapeOf(session.aliases.render(out + err)) };
    const isEncoded = format === 'protobuf' && code === 0 && method !== undefined;
    return { code, err, out: isEncoded ? method.response.decode(Buffer.from(out, 'latin1')) : out };
  };
  return since(minor, { name: `${line} -w ${format}`, run });
}

export const formatSteps: readonly Step[] = FORMATS.flatMap((format) =>
  COMMANDS.map((command) => stepOf(command, format)),
);
