// Rewords grpc-js's connection failures as the data client words them.

import type { StreamStatus } from "@varve/runtime";
import { connectionFailure } from "../trailers.ts";

/** Rewords the failure texts of grpc-js that it recognizes, and keeps any other unchanged. */
export function describeGrpcFailure(details: string): Pick<StreamStatus, "message" | "reason"> {
  const unresolved = /^Name resolution failed for target dns:(.*):\d+$/.exec(details);
  if (unresolved !== null) return connectionFailure(`cannot resolve the host name ${unresolved[1]}`);
  const prefix = "No connection established. Last error: ";
  if (!details.startsWith(prefix)) return { message: details };
  const cause = details
    .slice(prefix.length)
    .replace(/\. Resolution note: .*$/s, "")
    .replace(/ \(\d{4}-\d\d-\d\dT[\d:.]+Z\)$/, "")
    .replace(/^Error: /, "");
  // grpc-js has no error to quote when the peer closes the connection before its HTTP/2 settings.
  return connectionFailure(cause === "Failed to connect" ? "the server closed it before the HTTP/2 handshake" : cause);
}
