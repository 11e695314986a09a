// The values of the fields that gRPC's and Kafka's requests have in common, by the field's name.

import { BatchBuilder } from "@varve/record";
import { nodeCompression } from "@varve/runtime/node";
import type { Names } from "../names.ts";

/** Each rule matches the end of a path such as `Admin/CreateTopics.topics.name`. The first match wins. */
export type FieldRules = readonly (readonly [path: RegExp, value: unknown | ((names: Names) => unknown)])[];

export const commonRules: FieldRules = [
  [/(Queues|Jobs|Share).*\.groupIds?$/, (names: Names) => names.of("queue")],
  [/\.(groupIds?|groupsNames)$/, (names: Names) => names.of("group")],
  [/CreateTopics.topics.name$/, (names: Names) => names.unused("topic")],
  [/(\.topic|topicNames?|topic(s|Data)\.name|\.resourceName(Filter)?)$/i, (names: Names) => names.of("topic")],
  [/transactionalIds?$/i, (names: Names) => names.of("transaction")],
  [/producerId$/i, (names: Names) => names.handlesOf("transaction").producerId ?? 0],
  [/\.principal(Filter)?$/, (names: Names) => `User:${names.tenant}`],
  [/\.host(Filter)?$/, "*"],
  [/\.(brokerIds?|nodeId|replicas|replicationFactor)$/, 1],
  [/timeoutMs$/i, 10_000],
  [/(maxBytes|bytesMax|creditBytes)$/i, 65_536],
  [/\.(limit|maxRecords|batchSize|tickCount)$/, 100],
];

/** @returns the rule's value in a list, or undefined if no rule matches. */
export function valueByRule(rules: FieldRules, path: string, names: Names): [unknown] | undefined {
  const rule = rules.find(([pattern]) => pattern.test(path));
  return rule && [typeof rule[1] === "function" ? rule[1](names) : rule[1]];
}

export function recordBatch(): Uint8Array {
  const builder = new BatchBuilder({ bytesTarget: 1_024, bytesMax: 1_024 }, nodeCompression);
  builder.append(1, "bill-old-subject", "from-shop");
  return builder.finish({});
}
