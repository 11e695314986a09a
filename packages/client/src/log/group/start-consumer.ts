// `varve.consume`: starts a group consumer or a plain one, as the options ask.

import { ClusterError } from "@varve/model";
import type { ClientContext } from "../../connection/client-context.ts";
import { Consumer } from "../consumer/consumer.ts";
import type { Assignment, ConsumerOptions } from "../consumer/consumer-options.ts";
import { GroupConsumer } from "./group-consumer.ts";
import type { GroupConsumerOptions, Subscription } from "./group-options.ts";
import type { Member } from "./member.ts";

/** A client's open consumers and group members. Each stays in its set until it closes. */
interface OpenConsumers {
  readonly consumers: Set<Consumer>;
  readonly members: Set<Member>;
}

/**
 * Starts a group consumer if the options name a group, and otherwise a plain consumer.
 * @throws {ClusterError} INVALID_CONFIG
 */
export function startConsumer(
  context: ClientContext,
  { consumers, members }: OpenConsumers,
  what: Subscription | readonly Assignment[],
  options: ConsumerOptions | GroupConsumerOptions,
): Consumer | GroupConsumer {
  if (typeof options !== "object" || options === null)
    throw new ClusterError(
      "INVALID_CONFIG",
      'consume takes topics and an options object, as in consume("orders", { group: "billing" })',
    );
  const hasGroup = "group" in options && options.group !== undefined;
  context.unknownOptions.check(hasGroup ? "group consume" : "consume", options);
  if (hasGroup) return new GroupConsumer(context, what as Subscription, options, members);
  if (what instanceof RegExp) throw new ClusterError("INVALID_CONFIG", "a topic pattern needs the group option");
  for (const item of what) if (typeof item !== "string") context.unknownOptions.check("assignment", item);
  if (readsNothing(what, options)) context.unknownOptions.warnOnce(emptyRangeWarning);
  const consumer = new Consumer(context, what, options, (closed) => consumers.delete(closed));
  consumers.add(consumer);
  return consumer;
}

const emptyRangeWarning =
  'consume: until is the end of the log, where reading also starts by default, so nothing is read; add from: "earliest"';

function readsNothing(what: string | readonly (string | Assignment)[], { from, until }: ConsumerOptions): boolean {
  if (from !== undefined || (until !== "end" && until !== "latest" && until !== "now")) return false;
  return [what].flat().every((item) => typeof item === "string" || item.from === undefined);
}
