// Derives the types of `work`, `serve` and `request` from the topics that they are given.
// A topic of type `any` (`unknown extends T`) counts as a name.

import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import type { Job } from "../../log/job-records/job.ts";
import type { InputOf, OutputOf } from "../../log/typed/inference.ts";
import type { Topic } from "../../log/typed/topic.ts";
import type { TypedJob, TypedRecord } from "../../log/typed/typed-record.ts";
import type { RequestHandler } from "../request-reply/request-server.ts";
import type { WorkControls } from "../settings/work-options.ts";

/**
 * The type of the jobs that `work` delivers for topic `T`. For a list of topics, a union that
 * `job.topic` discriminates.
 */
export type JobOf<T> = unknown extends T
  ? Job
  : T extends Topic
    ? TypedJob<OutputOf<T>, T["name"]>
    : T extends readonly (infer Item)[]
      ? JobOf<Item>
      : Job & { readonly topic: T };

/**
 * What a `work` handler for topic `T` may return. With a `result` schema, that is the schema's input, or
 * nothing if the handler acknowledges the job itself.
 */
export type WorkReturn<T> = unknown extends T
  ? unknown
  : T extends { readonly result: infer Result extends Topic }
    ? Returned<InputOf<Result>, true>
    : T extends readonly (infer Item)[]
      ? WorkReturn<Item>
      : unknown;

/**
 * What a `workBatches` handler for topic `T` may return. With a `result` schema, that is nothing, or a Map
 * from each job to its result or a promise of it.
 */
export type BatchReturn<T> =
  unknown extends WorkReturn<T> ? unknown : Returned<ReadonlyMap<JobOf<T>, WorkReturn<T>>, true>;

/** What a `serve` handler returns: the input of the topic's `reply` schema, or an untyped reply. */
export type ServeReturn<T> = unknown extends T
  ? ReturnType<RequestHandler>
  : T extends { readonly reply: infer Reply extends Topic }
    ? Returned<InputOf<Reply>>
    : ReturnType<RequestHandler>;

/**
 * The reply record that `request` resolves to for topic `T`. Its value is typed if the topic has a
 * `reply` schema.
 */
export type ReplyOf<T> = unknown extends T
  ? ConsumerRecord
  : T extends { readonly reply: infer Reply extends Topic }
    ? TypedRecord<OutputOf<Reply>>
    : ConsumerRecord;

/** The async iterable of decoded jobs that `work` returns for typed topics when it has no handler. */
export interface TypedJobStream<Item> extends AsyncIterable<Item>, AsyncDisposable, WorkControls {}

// biome-ignore lint/suspicious/noConfusingVoidType: a handler without a return statement returns null
type OrVoid<Value, IsAllowed> = IsAllowed extends true ? Value | void : Value;
type Returned<Value, MayBeVoid = null extends Value ? true : false> =
  OrVoid<Value, MayBeVoid> | Promise<OrVoid<Value, MayBeVoid>>;
