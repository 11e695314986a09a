// Kafka's wire protocol in front of a broker's API.

export { handlers } from "./handlers/index.ts";
export * as kafkaLimits from "./limits.ts";
export { type KafkaEndpoint, type KafkaListener, type KafkaListenerOptions, serveKafka } from "./listener.ts";
export * as schemas from "./schemas/index.ts";
export { FrameBuffer } from "./wire/frame-buffer.ts";
export { decodeResponse, encodeRequest } from "./wire/frames.ts";
export type { ApiSchema, Decoded, Draft } from "./wire/schema.ts";
