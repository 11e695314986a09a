// Captures the active trace for a record that is stored now and sent later.

import { processOpenTelemetry } from "../node-ports.ts";
import type { Registry } from "./open-telemetry.ts";
import { inject } from "./trace-headers.ts";

/**
 * Returns the active OpenTelemetry context as record headers: by default W3C's `traceparent`, `tracestate`
 * and `baggage`. A record that is sent with them later, as from an outbox table, continues this trace.
 * It needs no client, and returns an empty object outside a trace or without OpenTelemetry.
 */
export function traceHeaders(): Record<string, string> {
  const { context, propagation }: Registry = processOpenTelemetry() ?? {};
  if (context === undefined) return {};
  try {
    return Object.fromEntries(inject(propagation, context.active(), [])) as Record<string, string>;
  } catch {
    // As in a send, a faulty propagator must not fail the application's write.
    return {};
  }
}
