// The SDK's methods and the record service. Each request is filled from its .proto message, by field name.

import protobuf from "protobufjs";
import { sessionMethods } from "../../../../packages/transports/grpc/test/tables.ts";
import { addresses } from "../cluster.ts";
import { callGrpc, methodOf, protos } from "../grpc-call.ts";
import { avroOf, type Entry, type Names, type Surface } from "../names.ts";
import { commonRules, type FieldRules, recordBatch, valueByRule } from "./fields.ts";

const rules: FieldRules = [
  // These would contradict another field, or need an earlier call.
  [/\.(assignments|runs|owned|restores|follows|hold|acknowledge|current|latest|addAccessKey|options)$/, undefined],
  [
    /(TestAccess.host|Produce.transactionalId|Offsets.*\.member|DeleteTopics.topicIds|definition.limit|changes.set)$/,
    undefined,
  ],
  [/\.redriveTargets$|ReadKeys.entries.after$|acknowledgements.suspension$/, undefined],
  [/Keys.maxWaitMs$/, 1_000],
  [/\.topicIds?$/, (names: Names) => names.handlesOf("topic", "topic").topicId],
  [/(\.names|CreatePartitions.name|resource.name|Records\/Subscribe.topics)$/, (names: Names) => names.of("topic")],
  [/ReportWaits.waits.kind$/, "sink"],
  [/ReportWaits.waits.name$/, (names: Names) => names.of("group")],
  [/Schedule.name$/, (names: Names) => names.of("schedule")],
  [/(LookUp|Compatibility).schema.references$/, undefined],
  [/references.subject$/, (names: Names) => names.of("schema", "reference")],
  [/Register.subject$/, (names: Names) => names.unused("schema")],
  [/Register.schema.text$/, '["null", "Order"]'],
  [/\.subject$/, (names: Names) => names.of("schema")],
  [/GetSchema.id$/, (names: Names) => names.handlesOf("schema").id],
  [/\.(user|changes.name)$/, (names: Names) => names.tenant],
  [/\.virtualHost$/, (names: Names) => names.host],
  [/exchanges.name$/, (names: Names) => names.unused("exchange")],
  [/queues.name$/, (names: Names) => names.unused("amqp")],
  [/bindings.source$/, (names: Names) => names.of("exchange")],
  [/bindings.destination$/, (names: Names) => names.of("amqp")],
  [/exchanges.type$/, "fanout"],
  [/ListDeclarations.kind$/, (names: Names) => names.random.pick(["queue", "exchange", "binding"])],
  [/\.argumentsJson$/, "{}"],
  [/\.(isDurable|removeAll|isPaused)$/, true],
  [/\.batch(es)?$/, recordBatch],
  [/\.partitionCount$|EndTransaction.protocol$|ResetQueue.offset$/, 2],
  [/(GetVersion|references).version$|\.(correlation|concurrency|callId|offsets?\.offset|beforeOffset|belowOffset)$/, 1],
  [/ChangeJobs.offsets$|\.(firstOffset|lastOffset)$/, 2],
  [/acknowledgements.action$/, 1],
  [/ChangeJobs.action$/, "cancel"],
  [/\.states$/, "ready"],
  [/\.outcome$/, "abort"],
  [/\.cron$/, "@yearly"],
  [/\.start$/, "start"],
  [/schema.format$/, "AVRO"],
  [/schema.text$/, avroOf("from-shop")],
  [/\.compatibility$/, "NONE"],
  [/AlterQueueConfig.set$/, { "share.paused": "true" }],
  [/Alter(Configs|Settings).set$/, { "retention.ms": "86400000" }],
  [/\.(resourceType|resource.type)$/, "topic"],
  [/\.operation$/, "read"],
  [/\.permission$/, "allow"],
  [/\.patternType$/, "literal"],
  [/\.address$/, addresses.grpc],
  [/\.clusterId$/, "AAAAAAAAAAAAAAAAAAAAAQ"],
  [/ChangeMirror.kind$/, "delete"],
  [/acknowledgements.result$/, undefined],
  [/offsets.repair$/, undefined],
  ...commonRules,
  [/\.(name|memberId|holdId|restoreId|headers.key|records.value)$/, "from-shop"],
];

function fill(type: protobuf.Type, path: string, names: Names): object {
  const entries = type.fieldsArray.map(({ name, resolvedType, repeated }) => {
    const inner = `${path}.${name}`;
    const [value] = valueByRule(rules, inner, names) ?? [
      resolvedType instanceof protobuf.Type ? fill(resolvedType, inner, names) : undefined,
    ];
    return [name, repeated && value !== undefined ? [value] : value];
  });
  return Object.fromEntries(entries);
}

function entryOf(row: string): Entry {
  return (names) => {
    const request = fill(methodOf(row).resolvedRequestType!, row, names);
    const acquire = row === "Queues/Acknowledge" ? entryOf("Queues/Acquire")(names) : undefined;
    const indexing = row.startsWith("Keys/") && { topicName: names.of("topic"), set: { "key.index": "true" } };
    return async (caller) => {
      await acquire?.(caller).catch(() => {});
      if (indexing) await callGrpc(caller, "Admin/AlterConfigs", indexing).catch(() => {});
      return callGrpc(caller, row, request);
    };
  };
}

export const grpc: Surface = {
  name: "grpc",
  rows: sessionMethods().map((path) => path.replace("/varve.v1.", "")),
  rejections: { "Groups/SkipRecord": /no running sink/ },
  entryOf,
};

export const recordService: Surface = {
  name: "grpc",
  rows: protos.lookupService("varve.v1.Records").methodsArray.map(({ name }) => `Records/${name}`),
  entryOf,
};
