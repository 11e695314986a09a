// Structures that several messages share.

export const nodeEndpoint = {
  nodeId: "int32",
  host: "string",
  port: "int32",
  rack: { type: "string", nullable: true, default: null },
} as const;

/** A group member's partitions, as the descriptions of groups give them. */
export const describedAssignment = {
  type: { topicPartitions: { arrayOf: { topicId: "uuid", topicName: "string", partitions: { arrayOf: "int32" } } } },
} as const;
