/** The binary format of recorded replies in a snapshot. */

import type { Alarm } from '@lockstep/client/protocol';
import { unreachable } from '../base/assert.ts';
import { DecodeError, type Reader, type Writer } from '../base/codec.ts';
import {
  readEnum,
  readList,
  readMessage,
  readTxnReply,
  writeMessage,
  writeTxnReply,
} from '../messages/log-codec.ts';
import { deleteRangeReplyMessage, putReplyMessage } from '../messages/requests.ts';
import type { Refusal, Reply } from './reply.ts';

const types = [
  'refused',
  'put',
  'deleteRange',
  'txn',
  'leaseGrant',
  'leaseRenew',
  'registerClient',
  'clearAlarm',
  'hashCheck',
  'register',
  'done',
] as const satisfies readonly Reply['type'][];
const refusals = [
  'key_not_found',
  'lease_not_found',
  'compacted',
  'future_revision',
  'lease_exists',
  'no_space',
  'client_expired',
  'reply_evicted',
  'too_many_requests',
  'cluster_too_old',
  'root_user_missing',
  'root_role_missing',
  'user_name_empty',
  'role_name_empty',
  'user_exists',
  'user_not_found',
  'role_exists',
  'role_not_found',
  'role_not_granted',
  'permission_not_granted',
  'permission_not_given',
  'invalid_auth_management',
  'permission_denied',
  'auth_revision_old',
  'too_many_operations',
  'schema_check_old',
] as const satisfies readonly Refusal['code'][];
const alarms = ['nospace', 'corrupt'] as const;
/** Added to the tag of an alarm that an operator raised, in replies and in commands. */
export const manualAlarmTag = 128;

/** @param version the cluster version of the snapshot. */
export function writeReply(writer: Writer, reply: Reply, version: number): void {
  writer.u8(types.indexOf(reply.type));
  switch (reply.type) {
    case 'refused':
      writer
        .u8(refusals.indexOf(reply.code))
        .number(reply.compactRevision ?? 0)
        .number(reply.revision ?? 0);
      return;
    case 'put':
      return writeMessage(writer, putReplyMessage, reply, version);
    case 'deleteRange':
      return writeMessage(writer, deleteRangeReplyMessage, reply, version);
    case 'txn':
      return writeTxnReply(writer, reply, version);
    case 'leaseGrant':
      writer.text(reply.id).number(reply.ttl);
      return;
    case 'leaseRenew':
      writer.number(reply.ttls.length);
      for (const ttl of reply.ttls) writer.number(ttl);
      return;
    case 'registerClient':
      writer.text(reply.clientId);
      return;
    case 'clearAlarm':
      return writeAlarms(writer, reply.alarms);
    case 'hashCheck':
      writer.number(reply.check);
      return;
    case 'register':
      writer.text(reply.refused?.registeredDirectory ?? '');
      return;
    case 'done':
      return;
    default:
      return unreachable(reply);
  }
}

export function readReply(reader: Reader, version: number): Reply {
  const type = readEnum(reader, types);
  switch (type) {
    case 'refused': {
      const code = readEnum(reader, refusals);
      const compactRevision = reader.number();
      const revision = reader.number();
      return {
        type,
        code,
        ...(compactRevision === 0 ? {} : { compactRevision }),
        ...(revision === 0 ? {} : { revision }),
      };
    }
    case 'put':
      return { type, ...readMessage(reader, putReplyMessage, version) };
    case 'deleteRange':
      return { type, ...readMessage(reader, deleteRangeReplyMessage, version) };
    case 'txn':
      return { type, ...readTxnReply(reader, version) };
    case 'leaseGrant':
      return { type, id: reader.text(), ttl: reader.number() };
    case 'leaseRenew':
      return { type, ttls: readList(reader, () => reader.number()) };
    case 'registerClient':
      return { type, clientId: reader.text() };
    case 'clearAlarm':
      return { type, alarms: readAlarms(reader) };
    case 'hashCheck':
      return { type, check: reader.number() };
    case 'register': {
      const registeredDirectory = reader.text();
      return { type, refused: registeredDirectory === '' ? undefined : { registeredDirectory } };
    }
    case 'done':
      return { type };
  }
}

export function writeAlarms(writer: Writer, list: readonly Alarm[]): void {
  writer.number(list.length);
  for (const { memberId, alarm, byHand } of list) {
    writer.text(memberId).u8(alarms.indexOf(alarm) | (byHand ? manualAlarmTag : 0));
  }
}

export function readAlarms(reader: Reader): Alarm[] {
  return readList(reader, () => {
    const memberId = reader.text();
    const tag = reader.u8();
    const alarm = alarms[tag & ~manualAlarmTag];
    if (alarm === undefined) throw new DecodeError('unknown alarm type');
    return tag < manualAlarmTag ? { memberId, alarm } : { memberId, alarm, byHand: true };
  });
}
