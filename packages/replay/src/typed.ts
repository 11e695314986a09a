// Lets a replay name its topics by typed topics. A filter and a handler get decoded records; other targets get
// the bytes.

import {
  InvalidRecordError,
  type InvalidRecordOptions,
  type RecordOf,
  type Topic,
  type TopicRef,
  topicName,
} from "@varve/client";
import type { Selection } from "./selection.ts";
import type { Handler, HandlerTarget, ReplaySpec, ReplayTarget, TopicTarget } from "./spec.ts";

export interface TypedSelection<T extends TopicRef = TopicRef> extends Omit<Selection, "topic"> {
  readonly topic: T;
}

/**
 * A replay target that passes typed records to a handler. An invalid record stops the replay,
 * unless `onInvalid` returns for it.
 */
export interface TypedHandlerTarget<T> extends Omit<HandlerTarget, "handler">, InvalidRecordOptions {
  readonly handler: (record: RecordOf<T>, context: Parameters<Handler>[1]) => unknown;
}

export interface TypedReplaySpec<T extends TopicRef> extends Omit<ReplaySpec, "topic" | "to"> {
  readonly topic: T;
  readonly to:
    | Exclude<ReplayTarget, HandlerTarget | TopicTarget>
    | (Omit<TopicTarget, "topic"> & { readonly topic: TopicRef })
    | TypedHandlerTarget<NoInfer<T>>;
}

export function untypedSelection(selection: TypedSelection): Selection {
  const { topic } = selection;
  return { ...selection, topic: topicName(topic), typedTopic: typeof topic === "object" ? topic : undefined };
}

export function untypedSpec<T extends TopicRef>(spec: TypedReplaySpec<T>): ReplaySpec {
  const untyped = untypedSelection(spec) as ReplaySpec;
  // The replay itself reports a malformed target.
  const target: object = Object(spec.to);
  if ("topic" in target) return { ...untyped, to: { ...target, topic: topicName<string>(target.topic as TopicRef) } };
  if (!("handler" in target) || typeof spec.topic === "string") return untyped;
  return { ...untyped, to: decodingTarget(spec.topic, target as TypedHandlerTarget<Topic>) };
}

function decodingTarget(topic: Topic, target: TypedHandlerTarget<Topic>): HandlerTarget {
  const { handler, onInvalid } = target;
  const skip = async (error: unknown): Promise<undefined> => {
    if (onInvalid === undefined || !(error instanceof InvalidRecordError)) throw error;
    await onInvalid(error);
  };
  return {
    ...target,
    async handler(record, context) {
      const decoded = await topic.decode(record).catch(skip);
      if (decoded !== undefined) await handler(decoded, context);
    },
  };
}
