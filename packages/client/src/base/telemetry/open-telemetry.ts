// The parts of `@opentelemetry/api` that the SDK uses. Only its types are imported, so that the
// package may be absent. Design: docs/decisions/0039-tracing.md.

import type { Context, ContextManager, Span, TextMapPropagator, TracerProvider } from "@opentelemetry/api";

/** OpenTelemetry's global registrations. Each member is set once the application registers it. */
export interface Registry {
  readonly trace?: TracerProvider;
  readonly context?: ContextManager;
  readonly propagation?: TextMapPropagator;
}

/** The values of OpenTelemetry's `SpanKind`. */
export const spanKinds = { internal: 0, client: 2, producer: 3, consumer: 4 } as const;
/** OpenTelemetry's `SpanStatusCode.ERROR`. */
export const errorStatus = 2;

/** The key under which all copies of the OpenTelemetry API keep a context's span. */
const spanKey = Symbol.for("OpenTelemetry Context Key SPAN");

export function spanOf(context: Context): Span | undefined {
  return context.getValue(spanKey) as Span | undefined;
}

export function withSpan(context: Context, span: Span): Context {
  return context.setValue(spanKey, span);
}

class ImmutableContext implements Context {
  readonly #values: ReadonlyMap<symbol, unknown>;

  constructor(values: ReadonlyMap<symbol, unknown>) {
    this.#values = values;
  }

  getValue(key: symbol): unknown {
    return this.#values.get(key);
  }

  setValue(key: symbol, value: unknown): Context {
    return new ImmutableContext(new Map(this.#values).set(key, value));
  }

  deleteValue(key: symbol): Context {
    const values = new Map(this.#values);
    values.delete(key);
    return new ImmutableContext(values);
  }
}

/** The empty trace context, without a span or baggage. */
export const rootContext: Context = new ImmutableContext(new Map());
