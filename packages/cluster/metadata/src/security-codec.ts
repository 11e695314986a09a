// Converts the records of users, ACLs and quotas from protobuf. codec.ts validates the result,
// including the enumerated strings.

import { type Acl, type ScramMechanism, uuidToText } from "@varve/model";
import type { contract } from "@varve/proto";
import type { QuotaRecord, SecurityRecord, UserRecord } from "./record.ts";

/** Converts a decoded protobuf record about a user, ACL or quota. Undefined for a record of any other kind. */
export function securityRecordOf({
  user,
  removeUser,
  acl,
  removeAcl,
  quota,
}: contract.MetadataRecord): SecurityRecord | undefined {
  if (user != null) return userRecordOf(user);
  if (removeUser != null) return { kind: "remove-user", name: removeUser.name };
  if (acl != null) return { kind: "acl", acl: acl as Acl };
  if (removeAcl != null) return { kind: "remove-acl", acl: removeAcl as Acl };
  return quota == null ? undefined : quotaRecordOf(quota);
}

function userRecordOf({ name, userId, credentials, accessKeys }: contract.UserRecord): UserRecord {
  // Copies the keys, which would otherwise keep the whole log entry or snapshot part in memory.
  const copies = credentials.map(({ mechanism, salt, iterations, storedKey, serverKey }) => ({
    mechanism: mechanism as ScramMechanism,
    salt: new Uint8Array(salt),
    iterations,
    storedKey: new Uint8Array(storedKey),
    serverKey: new Uint8Array(serverKey),
  }));
  const keys = accessKeys.map(({ id, secretHash, createdAtMs }) => ({
    id,
    secretHash: new Uint8Array(secretHash),
    createdAtMs,
  }));
  const user = { name, userId: uuidToText(userId), credentials: copies };
  return { kind: "user", user: keys.length === 0 ? user : { ...user, accessKeys: keys } };
}

function quotaRecordOf(record: contract.QuotaRecord): QuotaRecord {
  const { user, clientId, producerByteRate, consumerByteRate, connections } = record;
  const values = {
    ...(producerByteRate === undefined ? {} : { producer_byte_rate: producerByteRate }),
    ...(consumerByteRate === undefined ? {} : { consumer_byte_rate: consumerByteRate }),
    ...(connections === undefined ? {} : { connections }),
  };
  return { kind: "quota", user, ...(clientId === undefined ? {} : { clientId }), values };
}
