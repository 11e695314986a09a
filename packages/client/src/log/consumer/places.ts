// Validates the positions that applications pass, and reduces their many forms to `Place` and `Until`.

import { ClusterError, type LogPlaceInput, resolveLogPlace, toOffset } from "@varve/model";
import { describeValue } from "../../base/errors/describe-value.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import type { ConsumerOptions, Until } from "./consumer-options.ts";
import type { Place } from "./locator.ts";

/** Consumer options whose `from` and `until` have been validated, normalized and given their defaults. */
export type Resolved<Options> = Omit<Options, "from" | "until"> & { readonly from: Place; readonly until: Until };

const startForms = '"earliest" or "start", "latest" or "end"';
const otherForms = '{ offset } or "@42", { timestamp } in milliseconds or an ISO time, { agoMs } or "-2h"';

/**
 * Validates a consumer's `from` and `until` options, normalizes them, and fills in their defaults.
 * @throws {ClusterError} INVALID_CONFIG for a malformed position.
 * @throws {RangeError} for an invalid offset.
 */
export function resolveRange<Options extends Pick<ConsumerOptions, "from" | "until">>(
  context: ClientContext,
  options: Options,
): Resolved<Options> {
  const { from = "latest", until = "never" } = options;
  return { ...options, from: resolvePlace(context, "from", from), until: resolveUntil(context, until) };
}

/**
 * Validates a position that the application passed, and converts it to a `Place`. A relative time is resolved now,
 * so it does not move when a partition is assigned later.
 * @param name names the option in the error.
 * @throws {ClusterError} INVALID_CONFIG for a malformed position.
 * @throws {RangeError} for an invalid offset.
 */
export function resolvePlace(
  context: ClientContext,
  name: string,
  input: LogPlaceInput,
  words: string = startForms,
): Place {
  const place = resolveLogPlace(input, context.ports.clock.wallMs());
  if (place === "earliest" || place === "latest") return place;
  const isObject = typeof place === "object" && place !== null;
  if (isObject && "offset" in place) {
    if (typeof place.offset !== "number")
      throw new RangeError(`${name}: the offset is ${describeValue(place.offset)}; it must be a number`);
    return { offset: toOffset(place.offset) };
  }
  if (isObject && Number.isSafeInteger(place.timestamp)) return place;
  const [field, value] =
    (isObject && Object.entries(place).find(([key]) => key === "timestamp" || key === "agoMs")) || [];
  const given = field === undefined ? describeValue(place) : `{ ${field}: ${describeValue(value)} }`;
  throw new ClusterError("INVALID_CONFIG", `${name} is ${given}; expected ${words}, ${otherForms}`);
}

/** Validates the target of a `seek` and converts it to a `Place`. A number is an offset. */
export function resolveSeek(context: ClientContext, input: LogPlaceInput | number): Place {
  return resolvePlace(context, "the seek position", typeof input === "number" ? { offset: input } : input);
}

/** Like `resolvePlace`, for an `until` option. */
export function resolveUntil(context: ClientContext, input: LogPlaceInput | "never"): Until {
  if (input === "never") return input;
  const place = resolvePlace(context, "until", input, '"never", "end" or "latest"');
  if (place === "earliest")
    throw new ClusterError("INVALID_CONFIG", `until is "${input}", before which there is nothing to read`);
  return place === "latest" ? "end" : place;
}
