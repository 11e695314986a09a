// Decodes a request, runs its handler and encodes the response.

import type { ClientServices, Session } from "@varve/security";
import type { RequestContext } from "./handler.ts";
import { unsupportedVersionResponse } from "./handlers/cluster/api-versions.ts";
import { handlers } from "./handlers/index.ts";
import type { ConnectionLogin } from "./login.ts";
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
  login: ConnectionLogin,
  contextOf: (session: Session<ClientServices>) => RequestContext,
): Promise<readonly Uint8Array[]> {
  const handler = handlers.get(apiKey);
  if (handler === undefined) throw new ProtocolError(`API key ${apiKey} is not supported`);
  if (apiKey === ApiVersions.key) login.requireUnexpired();
  const { schema, versions = schema.versions } = handler;
  const min = Math.max(versions.min, schema.versions.min);
  if (version < min || version > versions.max) {
    if (apiKey === ApiVersions.key) return encodeResponse(ApiVersions, 0, correlationId, unsupportedVersionResponse);
    throw new ProtocolError(`version ${version} is not supported; use ${min} to ${versions.max}`);
  }
  if ("needsSession" in handler) {
    return encodeResponse(schema, version, correlationId, await handler.handle(readRequest(reader, schema, version), { version, login }));
  }
  // Without a session, the request is not even decoded.
  const context = contextOf(login.session());
  const response = await handler.handle(readRequest(reader, schema, version), context);
  return response === undefined ? [] : encodeResponse(schema, version, correlationId, response);
}

/** A bounded set of values, for logs and metric labels. */
export function apiName(apiKey: number): string {
  return handlers.get(apiKey)?.schema.name ?? "unknown";
}
