// Decodes a request, runs its handler and encodes the response.

import type { RequestContext } from "./handler.ts";
import { unsupportedVersionResponse } from "./handlers/cluster/api-versions.ts";
import { handlers } from "./handlers/index.ts";
import { ApiVersions } from "./schemas/index.ts";
import { encodeResponse, type RequestHeader, readRequest } from "./wire/frames.ts";
import { ProtocolError } from "./wire/protocol-error.ts";
import type { Reader } from "./wire/reader.ts";

/**
 * The handler starts synchronously.
 * @returns the response frame, or no chunks if the request has no response.
 */
export async function dispatch(
  { apiKey, version, correlationId }: RequestHeader,
  reader: Reader,
  context: RequestContext,
): Promise<readonly Uint8Array[]> {
  const handler = handlers.get(apiKey);
  if (handler === undefined) throw new ProtocolError(`API key ${apiKey} is not supported`);
  const { schema, versions = schema.versions } = handler;
  const min = Math.max(versions.min, schema.versions.min);
  if (version < min || version > versions.max) {
    if (apiKey === ApiVersions.key) return encodeResponse(ApiVersions, 0, correlationId, unsupportedVersionResponse);
    throw new ProtocolError(`version ${version} is not supported; use ${min} to ${versions.max}`);
  }
  const response = await handler.handle(readRequest(reader, schema, version), context);
  return response === undefined ? [] : encodeResponse(schema, version, correlationId, response);
}

/** A bounded set of values, for logs and metric labels. */
export function apiName(apiKey: number): string {
  return handlers.get(apiKey)?.schema.name ?? "unknown";
}
