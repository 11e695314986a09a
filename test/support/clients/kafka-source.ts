// Opens a mirror's Kafka source on real sockets.

import type { MirrorSource, SourceAccess, SourceTopic } from "@varve/api";
import { offsetZero } from "@varve/model";
import { nodeClock, nodeCompression, nodeEntropy, nodeHashing, nodeTcp } from "@varve/runtime/node";
import { openKafkaSource } from "@varve/transport-kafka";
import { onTestFinished } from "vitest";

export const signal = new AbortController().signal;
export const limits = { maxWaitMs: 100, maxBytes: 4 << 20, partitionBytesMax: 1 << 20 };

/** Closes when the current test ends. */
export function sourceAt(address: string, access: Partial<SourceAccess> = {}): MirrorSource {
  const source = openKafkaSource(
    { clock: nodeClock, compression: nodeCompression, entropy: nodeEntropy(), hashing: nodeHashing, tcp: nodeTcp },
    { addresses: [address], tls: undefined, login: undefined, checkAddress() {}, ...access },
  );
  onTestFinished(() => source.close());
  return source;
}

export function readOf({ topicId, name, partitions }: SourceTopic, partition = 0) {
  return {
    id: { topicId, partition },
    topicName: name,
    leaderEpoch: partitions[partition]!.leaderEpoch,
    from: offsetZero,
  };
}
