// Wraps the handlers of `run` and `pipeline`, so that they see only valid records.

import { andThen } from "../../base/async/maybe-promise.ts";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import type { FailureOptions } from "../run/run-options.ts";
import type { PipelineHandler, PipelineOptions } from "../transaction/options.ts";
import { InvalidRecordError } from "./errors.ts";
import { TopicReader, topicNames, untypedOptions } from "./topic-reader.ts";
import { typedPipelineHandler } from "./transactions.ts";

type Handler<Context> = (record: ConsumerRecord, context: Context) => unknown;

/**
 * Wraps the handler of `run` or `pipeline` so that it gets decoded records. An invalid record fails its attempt,
 * and is not retried.
 * @param hasRetries whether the call retries without a `retry` option.
 */
export function decodingHandler<Options extends FailureOptions, Context>(
  reader: TopicReader | undefined,
  options: Options,
  handler: Handler<Context>,
  hasRetries: boolean,
): [Options, Handler<Context>] {
  // The callee reports wrong arguments.
  if (reader === undefined || typeof handler !== "function" || !options) return [options, handler];
  const { deadLetter, retry = hasRetries ? {} : undefined } = options;
  if (deadLetter === undefined && reader.onInvalid === undefined)
    reader.advice = "to get past it, set deadLetter or onInvalid";
  // The handler may throw an `InvalidRecordError` too, about another record.
  const own = new WeakSet<object>();
  const fail = async (error: InvalidRecordError) => {
    await reader.onInvalid?.(error);
    if (deadLetter === undefined && reader.onInvalid !== undefined) return;
    own.add(error);
    throw error;
  };
  const when = (error: unknown) => !own.has(error as object) && retry?.when?.(error) !== false;
  return [
    typeof retry === "object" ? { ...options, retry: { ...retry, when } } : options,
    (record, context) =>
      andThen(reader.read(record), (read) =>
        read instanceof InvalidRecordError ? fail(read) : handler(read, context),
      ),
  ];
}

/**
 * Converts the arguments of `varve.pipeline` into options with plain topic names, and a handler that decodes and
 * encodes records. It is needed even for untyped input, since the handler may send to typed topics.
 */
export function untypedPipeline(
  context: ClientContext,
  given: object,
  handler: unknown,
): [PipelineOptions, PipelineHandler] {
  // In the older form, `from` names the topics.
  const key = (given as PipelineOptions | undefined)?.topics === undefined ? "from" : "topics";
  const topics = (given as PipelineOptions | undefined)?.[key];
  const reader = TopicReader.of(topics, given);
  const options = untypedOptions<PipelineOptions>(reader ? { ...given, [key]: topicNames(topics) } : given, reader);
  const sending = typedPipelineHandler(context, handler as PipelineHandler);
  return decodingHandler(reader, options, sending, options?.deadLetter !== undefined);
}
