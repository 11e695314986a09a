// Moves trace context into and out of record headers, in the format of the application's propagator.

import type { Context, TextMapGetter, TextMapPropagator, TextMapSetter } from "@opentelemetry/api";
import { decodeUtf8 } from "@varve/model";
import type { HeaderField } from "@varve/record";
import { rootContext } from "./open-telemetry.ts";

/** The size of baggage that W3C requires propagators to accept. A longer header is not decoded. */
const headerBytesMax = 8_192;

const getter: TextMapGetter<readonly HeaderField[]> = {
  keys: (headers) => headers.map(({ key }) => key),
  get(headers, name) {
    const value = headers.find(({ key }) => key === name)?.value;
    if (value === undefined || value === null || value.length > headerBytesMax) return undefined;
    return typeof value === "string" ? value : decodeUtf8(value);
  },
};

const setter: TextMapSetter<HeaderField[]> = {
  set(headers, name, value) {
    if (!headers.some(({ key }) => key === name)) headers.push({ key: name, value });
  },
};

export function headerText(headers: readonly HeaderField[], name: string): string | undefined {
  return getter.get(headers, name) as string | undefined;
}

/**
 * Reads from a record's headers the trace context in which the record was sent. The context has no span if the
 * headers are absent or malformed.
 */
export function extract(propagator: TextMapPropagator | undefined, headers: readonly HeaderField[]): Context {
  if (propagator === undefined || headers.length === 0) return rootContext;
  return propagator.extract(rootContext, headers, getter);
}

/** Returns a record's headers as pairs, followed by those trace headers of `context` that are not among them. */
export function inject(
  propagator: TextMapPropagator | undefined,
  context: Context,
  headers: readonly HeaderField[],
): readonly (readonly [string, HeaderField["value"]])[] {
  const all = [...headers];
  propagator?.inject(context, all, setter);
  return all.map(({ key, value }) => [key, value] as const);
}
