// The keys and values of records that were written with a registered schema. See docs/schemas.md.

export { type CellKind, type CellType, cellTypeOf, type TimeKind } from "./cell-types.ts";
export type { PatternTest } from "./json-validate.ts";
export { type PayloadCheck, payloadCheck } from "./payload-check.ts";
export { type DecodeResult, Serde, type ValueEncoder } from "./serde.ts";
export { parseInstant } from "./times.ts";
export { type Value, ValueError } from "./value.ts";
