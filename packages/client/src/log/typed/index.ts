// The public names of typed topics.

export { type TopicOptions, type TopicWith, topic } from "./define-topic.ts";
export { InvalidRecordError, InvalidValueError, type ValueIssue } from "./errors.ts";
export type {
  InputOf,
  InvalidRecordOptions,
  OutputOf,
  ProducerRecordOf,
  RecordOf,
  TypedAssignment,
  TypedConsumer,
  TypedGroupConsumer,
  TypedOptions,
  TypedPipelineOptions,
  TypedProducerRecord,
} from "./inference.ts";

export { Producer } from "./producer.ts";
export type { StandardSchema } from "./standard-schema.ts";
export { tombstone } from "./tombstone.ts";
export { type Topic, type TopicRef, topicName } from "./topic.ts";
export type { TypedPipelineTransaction, TypedTransaction } from "./transactions.ts";
export type { TypedBatch, TypedJob, TypedRecord } from "./typed-record.ts";
export type { CodecContext, ValueCodec } from "./values.ts";
