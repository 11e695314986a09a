// Client properties for librdkafka (kcat, Python) and the Java client.

import type { Properties } from "../../../peers/kafka/jvm.ts";
import type { GroupProtocol, ProducerOptions } from "./driver.ts";

export type Library = "librdkafka" | "java";

const assignors = {
  librdkafka: { eager: "range", cooperative: "cooperative-sticky" },
  java: {
    eager: "org.apache.kafka.clients.consumer.RangeAssignor",
    cooperative: "org.apache.kafka.clients.consumer.CooperativeStickyAssignor",
  },
};

export function producerConfig(
  library: Library,
  { codec = "none", acks = -1, idempotent = false }: ProducerOptions,
): Properties {
  return {
    acks,
    "compression.type": codec,
    "enable.idempotence": idempotent,
    [library === "java" ? "max.request.size" : "message.max.bytes"]: 8_000_000,
  };
}

export function memberConfig(library: Library, group: string, protocol: GroupProtocol): Properties {
  const common = {
    "group.id": group,
    "auto.offset.reset": "earliest",
    "auto.commit.interval.ms": 200,
    "isolation.level": "read_committed",
  };
  if (protocol === "consumer") return { ...common, "group.protocol": protocol };
  return { ...common, "partition.assignment.strategy": assignors[library][protocol], "heartbeat.interval.ms": 200 };
}
