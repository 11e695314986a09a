// `@OnSink`, which marks a provider's method as a sink's handler.

import type { TopicRef } from "@varve/client";
import type { SinkOptions } from "@varve/postgres";
import { marking } from "../decorators.ts";
import { invalid } from "../options.ts";

/** The options of `@OnSink`, which are those of `sink`. `Tx` is the transaction that `deadLetter` gets. */
export type OnSinkOptions<Tx = never> = Omit<SinkOptions<TopicRef, Tx>, "topics" | "schema" | "signal">;

/**
 * Makes a method the handler of a sink. It gets a batch of records, and a transaction of the database's `client`.
 * What it writes through that transaction commits together with the records' offsets.
 */
export function OnSink<Tx>(topics: TopicRef | readonly TopicRef[], options: OnSinkOptions<Tx>): MethodDecorator {
  if (typeof options?.id !== "string") throw invalid('@OnSink needs an id, as in { id: "totals" }');
  return marking({ kind: "sink", topics, options });
}
