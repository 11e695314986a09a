// The REST API's schemas that several routes or the console share, and their types. The gateway
// derives validation, handler types and OpenAPI from them; the console imports only the types.

export * from "./amqp.ts";
export * from "./balance.ts";
export * from "./cluster.ts";
export * from "./connections.ts";
export * from "./groups.ts";
export * from "./history.ts";
export * from "./lists.ts";
export * from "./mirrors.ts";
export * from "./names.ts";
export * from "./nodes.ts";
export * from "./pipelines.ts";
export * from "./queues.ts";
export * from "./records.ts";
export * from "./registry.ts";
export * from "./replays.ts";
export * from "./responses.ts";
export * from "./schedules.ts";
export * from "./schema.ts";
export * from "./security.ts";
export * from "./session.ts";
export * from "./settings.ts";
export * from "./streams.ts";
export * from "./subjects.ts";
export * from "./topics.ts";
export * from "./transactions.ts";
export type { Wait } from "./waits.ts";
