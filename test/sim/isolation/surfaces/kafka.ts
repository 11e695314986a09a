// Kafka's APIs. Each request is filled from its schema, by field name.

import { saslClient } from "@varve/security";
import { type ApiSchema, handlers, schemas } from "@varve/transport-kafka";
import { connectWire } from "../../../support/clients/wire-client.ts";
import { simulatedHashing } from "../../security/plan.ts";
import { addresses } from "../cluster.ts";
import { throwFirstError } from "../grpc-call.ts";
import type { Names, Surface } from "../names.ts";
import type { Tenant } from "../tenant.ts";
import { commonRules, type FieldRules, recordBatch, valueByRule } from "./fields.ts";

const rules: FieldRules = [
  [/^(Produce.transactionalId|CreatePartitions.topics.assignments|DeleteTopics.topics.name)$|\.cursor$/, null],
  [
    /(\.assignments|\.forgottenTopicsData|\.replicaState|\.upsertions|^ShareFetch.*Batches|^InitProducerId.producerId)$/,
    undefined,
  ],
  [/^ConsumerGroupHeartbeat.topicPartitions$/, []],
  [/\.topicId$/, (names: Names) => Buffer.from(names.handlesOf("topic", "topic").topicId).toString("base64url")],
  [/^(FindCoordinator.(key|coordinatorKeys)|DescribeGroups.groups)$/, (names: Names) => names.of("group")],
  [/(\.entityName|\.match|deletions.name|users.name)$/, (names: Names) => names.tenant],
  [/\.entityType$/, "user"],
  [/ops.key$/, "producer_byte_rate"],
  [/configs.name$/, "retention.ms"],
  [/configs.value$/, "86400000"],
  [/\.(resourceTypes?|resourceTypeFilter|count|firstOffset|lastOffset)$/, 2],
  [/\.(resourcePatternType|patternTypeFilter|operation|permissionType)$/, 3],
  [/\.(numPartitions|deletions.mechanism|ops.value|acknowledgeTypes|offset|committedOffset)$|^ShareAck.*Epoch$/, 1],
  [/\.(acks|replicaId|timestamp)$/, -1],
  [/\.records$/, () => [recordBatch()]],
  [/^(Share|ConsumerGroup).*\.memberId$/, "AAAAAAAAAAAAAAAAAAAAAg"],
  [/\.(clientSoftware\w+|protocolType|protocols.name)$/, "shop"],
  [/\.mechanism$/, "SCRAM-SHA-256"],
  ...commonRules,
];

function fill(struct: ApiSchema["request"], path: string, names: Names): object {
  const entries = Object.entries(struct).map(([name, given]) => {
    const field = typeof given === "string" ? { type: given } : given;
    const [type, inner] = ["arrayOf" in field ? field.arrayOf : field.type, `${path}.${name}`];
    const plain = /^partition(s|Indexes)$/.test(name) ? 0 : "nullable" in field ? null : undefined;
    const [value] = valueByRule(rules, inner, names) ?? [typeof type === "object" ? fill(type, inner, names) : plain];
    return [name, "arrayOf" in field && value !== undefined && value !== null ? [value].flat() : value];
  });
  return Object.fromEntries(entries);
}

/** Sends one request on a new connection. @throws its first error. */
export async function callKafka(caller: Tenant, api: ApiSchema, version: number, request: object): Promise<void> {
  using wire = await connectWire(caller.tcp, addresses.kafka!);
  await wire.call(schemas.SaslHandshake, 1, { mechanism: caller.scram.mechanism });
  const exchange = saslClient(simulatedHashing, caller.scram, "nonce");
  for (let next = await exchange.next(); !next.done;)
    next = await exchange.next((await wire.call(schemas.SaslAuthenticate, 1, { authBytes: next.value })).authBytes);
  throwFirstError(await wire.call(api, version, request));
}

export const kafka: Surface = {
  name: "kafka",
  rows: [...handlers.values()].map(({ schema }) => schema.name),
  entryOf: (row) => (names) => {
    const api: ApiSchema = schemas[row];
    const { min, max } = handlers.get(api.key)!.versions ?? api.versions;
    const version = names.isOwn ? max : names.random.integer(Math.max(min, api.versions.min), max);
    const request = fill(api.request, row, names);
    return (caller) => callKafka(caller, api, version, request);
  },
  // The rights on a group are checked before its members.
  rejections: {
    ConsumerGroupDescribe: /uses the classic protocol/,
    Heartbeat: /^UNKNOWN_MEMBER_ID/,
    JoinGroup: /^MEMBER_ID_REQUIRED/,
    LeaveGroup: /^UNKNOWN_MEMBER_ID/,
    SyncGroup: /^UNKNOWN_MEMBER_ID/,
    ShareAcknowledge: /^SHARE_SESSION_NOT_FOUND/,
    SaslAuthenticate: /^ILLEGAL_SASL_STATE/,
    SaslHandshake: /^ILLEGAL_SASL_STATE/,
  },
};
