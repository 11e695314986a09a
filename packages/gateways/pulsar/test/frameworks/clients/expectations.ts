// What the scenarios observe on Pulsar and on Varve. docs/pulsar.md explains the differences.

const common = {
  fields: "[v, k, 7, 5, true, 9, 2, p, true, [-1, 0], null, 1]",
  compression: "[NONE, b, c, LZ4, b, c, ZLIB, b, c, ZSTD, b, c, SNAPPY, b, c]",
  chunking: "true",
  compressedBeyondFrame: "true",
  deduplication: "[2, [a, b, c, d, e], ProducerBusyException]",
  exclusive: "[ConsumerBusyException, ConsumerBusyException, [c, e], [c, e]]",
  failover: "[[], [b, c], [inactive, active]]",
  keyShared: "[[[0, 1, 2, 3, 4]], [[a], [b]]]",
  stickyRanges: "[[a, eeeee, ggggggg, hhhhhhhh], [bb, ccc, dddd, ffffff], ConsumerAssignException]",
  deadLetters: "[[0, 1, 2], [poison], []]",
  retryTopic: "[a, 1]",
  nackInBatch: "[[a, b], true]",
  ackInBatch: "[[b], [b]]",
  ackTimeout: "[0, 1]",
  delay: "[[later, now], true, [never, later, now]]",
  readers: "[false, true, false, [b, c, d, e], [e], [], [d, e], [e], [d, e]]",
  accessModes: "[ProducerFencedException, true, ProducerFencedException]",
  tableView: "[a=3]",
  partitioned: "[[partitioned-partition-0, partitioned-partition-1, partitioned-partition-2], [d]]",
  pattern: "[[a], [b]]",
  schemas: "[0:1:1, 1:2:2, IncompatibleSchemaException, IncompatibleSchemaException, IncompatibleSchemaException]",
};

export const expectations = {
  Pulsar: {
    ...common,
    seek: "[[b, c, d], [d], [c, d], [a, b, c, d], [c, d]]",
    unsubscribe: "[BrokerMetadataException, [new]]",
    unsupported: "[none, true]",
  },
  Varve: {
    ...common,
    seek: "[[b, c, d], [c, d], [c, d], [a, b, c, d], [c, d]]",
    unsubscribe: "[ConsumerBusyException, [new]]",
    unsupported: "[NotAllowedException, true]",
  },
};

export const pythonExpectations = {
  batches: "(['akq', 'bkq'], 10)",
  dead_letters: "([0, 1], b'poison')",
  chunking: "True",
  seek: "(True, b'a')",
  schemas: "7",
};

export const goExpectations = { batches: "[akq bkq akq bkq akq bkq akq bkq]", nack: "1 true", reader: "9" };
