// Kafka's wire protocol in front of a broker's API, and as the client of a mirror's source.

export { handlers } from "./handlers/index.ts";
export * as kafkaLimits from "./limits.ts";
export { type KafkaEndpoint, type KafkaListener, type KafkaListenerOptions, serveKafka } from "./listener.ts";
export * as schemas from "./schemas/index.ts";
export { openKafkaSource } from "./source/kafka-source.ts";
export { FrameBuffer } from "./wire/frame-buffer.ts";
export { decodeResponse, encodeRequest } from "./wire/frames.ts";
export type { ApiSchema, Decoded, Draft } from "./wire/schema.ts";
