// Serves callers that send single messages to any node, in any protocol. Design: docs/decisions/0025-gateway.md.

export { excerpt, membersOf, toField, toHeaders, toKey } from "@varve/record";
export type { ClientLease } from "./client-pool.ts";
export { anonymousHolder, FairPool, holderOf, PoolError } from "./fairness/fair-pool.ts";
export { Gateway } from "./gateway.ts";
export * from "./limits.ts";
export type { GatewayOptions, GatewayPorts, KnownTopic } from "./options.ts";
export { compileBoundedFilter } from "./reading/bounded-filter.ts";
export { type Cursor, decodeCursor, encodeCursor } from "./reading/cursor.ts";
export { type Page, type PageQuery, readPage } from "./reading/page.ts";
export { locateRange, type RangeQuery, type ReadRange, type Start } from "./reading/range.ts";
export { type JsonInputOptions, parseJsonRecords } from "./records/json-input.ts";
export { fieldJson, type RecordJsonOptions, recordJson } from "./records/json-output.ts";
export { checkJson } from "./records/json-scanner.ts";
export { type Delivery, type GatewayRecord, produceRecords } from "./records/produce.ts";
export { RecordError } from "./records/record-error.ts";
export { parseTraceContext } from "./records/trace-context.ts";
export * from "./subscriptions/index.ts";
