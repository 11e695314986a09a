// Rewords grpc-js's connection failures as the node:http2 client words them.

/** Returns any other text unchanged. */
export function describeGrpcFailure(details: string): string {
  const unresolved = /^Name resolution failed for target dns:(.*):\d+$/.exec(details);
  if (unresolved !== null) return `the connection failed: cannot resolve the host name ${unresolved[1]}`;
  const prefix = "No connection established. Last error: ";
  if (!details.startsWith(prefix)) return details;
  const cause = details
    .slice(prefix.length)
    .replace(/\. Resolution note: .*$/s, "")
    .replace(/ \(\d{4}-\d\d-\d\dT[\d:.]+Z\)$/, "")
    .replace(/^Error: /, "");
  // grpc-js has no error to quote when the peer closes the connection before its HTTP/2 settings.
  return `the connection failed: ${cause === "Failed to connect" ? "the server closed it before the HTTP/2 handshake" : cause}`;
}
