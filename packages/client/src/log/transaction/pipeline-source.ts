// What a pipeline reads. `{ topics, from }` matches `consume`; in the older `{ from, start }`, `from` names the topics.

import { ClusterError, hasCode, type LogPlaceInput, parseLogPlace } from "@varve/model";
import type { ClientContext } from "../../connection/client-context.ts";
import type { Place } from "../consumer/locator.ts";
import { resolvePlace } from "../consumer/places.ts";
import type { Subscription } from "../group/group-options.ts";
import type { PipelineOptions } from "./options.ts";

export const pipelineUsage =
  'pipeline takes options such as { id: "billing", topics: "orders", from: "earliest" }, and a handler function';

/**
 * Reads a pipeline's input topics and start position from its options.
 * @throws {ClusterError} INVALID_CONFIG
 */
export function sourceOf(
  context: ClientContext,
  { topics, from, start }: PipelineOptions,
): { readonly topics: Subscription; readonly from: Place } {
  const startPlace = resolvePlace(context, "start", start ?? "earliest");
  if (topics === undefined) {
    if (typeof from === "string" || from instanceof RegExp || Array.isArray(from))
      return { topics: from, from: startPlace };
    throw new ClusterError("INVALID_CONFIG", pipelineUsage);
  }
  if (from === undefined) return { topics, from: startPlace };
  if (start !== undefined)
    throw new ClusterError("INVALID_CONFIG", "with topics, from and start mean the same; give only from");
  return { topics, from: resolvePlace(context, "from", from as LogPlaceInput) };
}

/**
 * Adds advice to a pipeline's "unknown topic" error, if its `from` option looks like a start position but was read
 * as a topic name because `topics` is missing. This cannot be rejected up front, since a topic may well be named
 * "start".
 */
export function explainMissingTopic({ topics, from }: PipelineOptions, error: unknown): unknown {
  const isPosition = topics === undefined && typeof from === "string" && "place" in parseLogPlace("from", from, 0);
  if (!isPosition || !hasCode(error, "UNKNOWN_TOPIC_OR_PARTITION")) return error;
  const advice = `without the topics option, from names the input topic; write { topics: "orders", from: "${from}" }`;
  return new ClusterError("UNKNOWN_TOPIC_OR_PARTITION", `${(error as ClusterError).message}; ${advice}`, {
    cause: error,
  });
}
