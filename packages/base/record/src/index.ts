// Encodes, validates and decodes Kafka v2 record batches. The `Compression` port supplies the
// codecs.

export {
  BatchBuilder,
  type BatchLimits,
  type BufferAllocator,
  type FinishOptions,
  type HeaderField,
  type HeaderList,
  type RecordField,
  recordBytesBound,
} from "./batch-builder.ts";
export { CommittedFilter } from "./committed-filter.ts";
export { BatchFilter, buildGapBatch, emptyBatch, type Gap, subsetHeader } from "./compacted-batch.ts";
export {
  buildControlBatch,
  buildEndTransactionMarker,
  type ControlBatchPlace,
  type ControlRecord,
  type ControlType,
  controlTypes,
  type EndTransactionMarker,
  readControlBatch,
  type TransactionOutcome,
} from "./control-batch.ts";
export {
  comparableHeaders,
  flowNodeOf,
  isOrphanedFlow,
  orphanedHeaders,
  placeBoundHeaders,
  translateBatches,
} from "./copied-records.ts";
export { crc32c, crc32cInScript, joinedCrc32c } from "./crc32c.ts";
export { decompressedBytesMax, recordsBytesBound } from "./decompressed-size.ts";
export { decodeContent, encodedContentAt } from "./encoded-record.ts";
export {
  type FormerPlace,
  formerPlaces,
  type GrownTopic,
  growthsPassed,
  laterPartitions,
  partitionCountAt,
} from "./former-places.ts";
export * from "./header.ts";
export { surelyLacksHeaders } from "./header-search.ts";
export {
  classifyObject,
  type EnvelopeField,
  type EnvelopeJob,
  type EnvelopeMembers,
  type EnvelopeOptions,
  envelopeFields,
  readEnvelope,
  toEnvelopeField,
} from "./json/envelope.ts";
export { parseJsonExactly } from "./json/exact.ts";
export { toField, toHeaders, toKey } from "./json/fields.ts";
export { closingQuote, compact, excerpt, membersOf, partsOf, unquote } from "./json/source.ts";
export { batchHeaderBytes, batchLengthOffsetBytes, checksummedAt } from "./layout.ts";
export { keyHashOf, murmur2, partitionForKey } from "./murmur2.ts";
export {
  checkCompressedRecords,
  checkKeys,
  checkProducedBatch,
  checkRecords,
  type ProduceBounds,
} from "./produced-batch.ts";
export { type LogRecord, readRecords } from "./read-records.ts";
export { idempotencyKeyOf, originHeaders, redrivenFrom, repairHeader } from "./record-identity.ts";
export { type OpenOptions, OversizedRecordError, type RecordHeader, RecordReader } from "./record-reader.ts";
export { RecordRules } from "./record-rules.ts";
export {
  consumerGroupHeader,
  isRedrivenCopy,
  type RedriveMark,
  redriveHeaders,
  redriveMarkOf,
} from "./redrive-mark.ts";
export { RepeatedHeaders } from "./repeated-headers.ts";
export { schemaIdBytes, schemaIdOf } from "./schema-id.ts";
export { sequenceMinus, sequencePlus } from "./sequence.ts";
export { checkStoredBatch, type WalkEnd, walkBatches } from "./validate.ts";
