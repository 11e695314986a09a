// The SDK's side of the schema registry. The parsers and codecs load with the first schema. See docs/schemas.md.

export {
  type DecodedField,
  type DecodedRecord,
  type DecodeNeed,
  type DecodeNeeds,
  RecordDecoder,
} from "./record-decoder.ts";
export type * from "./schema-admin.ts";
export type { SchemaCalls } from "./schema-cache.ts";
export type { EncoderOptions, SchemaEncoder } from "./value-encoder.ts";
