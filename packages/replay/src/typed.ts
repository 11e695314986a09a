// Lets a replay name its topics by typed topics. Only a handler gets decoded records; other targets get the bytes.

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
  return { ...selection, topic: topicName(selection.topic) };
}

export function untypedSpec<T extends TopicRef>(spec: ReplaySpec | TypedReplaySpec<T>): ReplaySpec {
  const source: TopicRef = spec.topic;
  const topic = topicName<string>(source);
  // The replay itself reports a malformed target.
  const target: object = Object(spec.to);
  if ("topic" in target)
    return { ...spec, topic, to: { ...target, topic: topicName<string>(target.topic as TopicRef) } };
  if (!("handler" in target) || topic === source) return { ...spec, topic } as ReplaySpec;
  return { ...spec, topic, to: decodingTarget(source as Topic, target as TypedHandlerTarget<Topic>) };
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
