// Checks which fields a request must have, and which it must not. Source: RFC 9113, 8.2.2 and 8.3.1.

import type { Headers } from "../session.ts";
import { malformed } from "./frames.ts";

const required = [":method", ":scheme", ":path"];
const forbidden = [":status", "connection", "keep-alive", "proxy-connection", "transfer-encoding", "upgrade"];

/**
 * Validates the headers of an HTTP/2 request.
 * @throws {ProtocolError}
 */
export function checkRequestHeaders(headers: Headers): void {
  for (const name of required) if (!headers[name]) throw malformed(`a request lacks ${name}`);
  for (const name of forbidden) if (name in headers) throw malformed(`a request has the header ${name}`);
  if ((headers.te ?? "trailers") !== "trailers") throw malformed("a request's te header is not trailers");
}
