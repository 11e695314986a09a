// Span attributes, after OpenTelemetry's semantic conventions for messaging. None holds a key or a value.

import type { Attributes, Span } from "@opentelemetry/api";
import { ClusterError, queueHeaders, toFailure } from "@varve/model";
import type { HeaderField } from "@varve/record";
import type { Receipt } from "../receipt.ts";
import { errorStatus } from "./open-telemetry.ts";
import { headerText } from "./trace-headers.ts";

export const systemAttributes: Attributes = { "messaging.system": "varve" };

export function operationAttributes(
  operation: "send" | "request" | "process",
  topic: string,
  headers: readonly HeaderField[],
): Attributes {
  const jobId = headerText(headers, queueHeaders.jobId);
  return {
    ...systemAttributes,
    "messaging.operation.name": operation,
    // A request's own `send` span has the type, so that its record is not counted twice.
    ...(operation !== "request" && { "messaging.operation.type": operation }),
    "messaging.destination.name": topic,
    ...(jobId !== undefined && { "messaging.message.id": jobId }),
  };
}

export function positionAttributes({ partition, offset }: Pick<Receipt, "partition" | "offset">): Attributes {
  return {
    "messaging.destination.partition.id": String(partition),
    ...(offset !== undefined && { "messaging.varve.offset": offset }),
  };
}

export function handlerAttributes(group: string | undefined, attempt: number | undefined): Attributes {
  return {
    ...(group !== undefined && { "messaging.consumer.group.name": group }),
    ...(attempt !== undefined && { "messaging.varve.attempt": attempt }),
  };
}

export function recordFailure(span: Span, error: unknown): void {
  const { message } = toFailure(error);
  span.setAttribute("error.type", errorType(error));
  span.setStatus({ code: errorStatus, message });
  span.recordException(error instanceof Error ? error : message);
}

/**
 * The span's `error.type`, which must have few distinct values: the code of a `ClusterError`, or
 * else the error's name.
 */
function errorType(error: unknown): string {
  if (error instanceof ClusterError) return error.code;
  return error instanceof Error ? error.name : "_OTHER";
}
