// The exports of live subscriptions.

export type { RecordEncoder, SharedRecord } from "./chunk.ts";
export type * from "./contract.ts";
export * from "./limits.ts";
export type { Subscription } from "./subscription.ts";
export { Subscriptions } from "./subscriptions.ts";
