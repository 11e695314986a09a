// `@OnJob` and `@OnRecord`, which mark a provider's methods as handlers.

import type {
  JobDefinitions,
  QueueDefinition,
  QueueWorkOptions,
  RunOptions,
  TopicRef,
  TypedOptions,
} from "@varve/client";
import { invalid } from "./options.ts";
import { checkDefinition } from "./queues.ts";

/** The options of `@OnRecord`, which are those of `varve.run`. */
export type OnRecordOptions = TypedOptions<RunOptions>;

export type Subscription =
  | { readonly kind: "job"; readonly queue: QueueDefinition; readonly name: string; readonly options: QueueWorkOptions }
  | {
      readonly kind: "record";
      readonly topics: TopicRef | readonly TopicRef[] | RegExp;
      readonly options: OnRecordOptions;
    }
  | {
      readonly kind: "sink";
      readonly topics: TopicRef | readonly TopicRef[];
      readonly options: { readonly id: string };
    };

export type MarkedMethod = Subscription & { readonly method: string | symbol };

/**
 * The methods marked as handlers, by the prototype that declares them. The function itself cannot
 * be the key, since other decorators may replace it.
 */
const markedMethods = new Map<object, MarkedMethod[]>();
const listeners = new Set<(prototype: object) => void>();

/**
 * Makes a method the handler of a queue's jobs of one name. One worker serves all handlers of the queue, so
 * `options` apply to them together.
 */
export function OnJob<Jobs extends JobDefinitions>(
  queue: QueueDefinition<Jobs>,
  name: keyof Jobs & string,
  options: QueueWorkOptions = {},
): MethodDecorator {
  checkDefinition("@OnJob", queue);
  return marking({ kind: "job", queue: queue as QueueDefinition, name, options });
}

/** Makes a method the handler of a consumer group, as in `varve.run`. */
export function OnRecord(topics: TopicRef | readonly TopicRef[] | RegExp, options: OnRecordOptions): MethodDecorator {
  if (typeof options?.group !== "string") throw invalid('@OnRecord needs a group, as in { group: "billing" }');
  return marking({ kind: "record", topics, options });
}

/** Returns the decorator that marks a method as the handler of a subscription. */
export function marking(subscription: Subscription): MethodDecorator {
  return (prototype, method) => {
    if (typeof prototype === "function") throw invalid(`the handler ${String(method)} must not be static`);
    if (!markedMethods.has(prototype)) for (const listener of listeners) listener(prototype);
    markedMethods.set(prototype, [...(markedMethods.get(prototype) ?? []), { ...subscription, method }]);
  };
}

/** Returns the prototypes of all loaded classes that declare handlers. */
export function markedPrototypes(): Iterable<object> {
  return markedMethods.keys();
}

/** Calls `listener` for each class with handlers that is loaded, until the returned function is called. */
export function onMarked(listener: (prototype: object) => void): () => void {
  listeners.add(listener);
  return () => void listeners.delete(listener);
}

/** Returns the handler methods of an object or prototype, including those that it inherits and has not marked again. */
export function markedMethodsOf(object: object | null): readonly MarkedMethod[] {
  if (object === null) return [];
  const own = markedMethods.get(object) ?? [];
  const inherited = markedMethodsOf(Object.getPrototypeOf(object));
  return [...own, ...inherited.filter(({ method }) => !own.some((marked) => marked.method === method))];
}
