// Rows of docs/limits.md for the HTTP gateway.

import * as gateway from "../../packages/gateway/src/limits.ts";
import * as http from "../../packages/gateway-http/src/limits.ts";
import { constant, type Section } from "./limit-table.ts";

export const gatewaySections: readonly Section[] = [
  {
    title: "HTTP gateway",
    limits: [
      constant(http, "httpConnectionsMax", "Connections per node", "the oldest idle one closes, or else the new one"),
      constant(http, "httpPipelinedRequestsMax", "Requests in progress per connection", "connection closes"),
      constant(http, "httpHeaderBytesMax", "URL and headers", "431"),
      constant(http, "httpHeadersMs", "Time to send the headers", "408"),
      constant(http, "httpRequestMs", "Time to send a request", "408"),
      constant(http, "httpIdleMs", "Silence on a connection", "connection closes"),
      constant(http, "recordsBodyBytesMax", "Produce body, after decompression", "413"),
      constant(http, "jsonBodyBytesMax", "Any other body", "413"),
      constant(http, "httpMemoryBytesMax", "Bodies, parsed records and unsent responses per node", "429"),
      constant(gateway, "jsonDepthMax", "Nesting of JSON", "400"),
      constant(gateway, "produceRecordsMax", "Records per produce request", "413"),
      constant(gateway, "recordHeadersMax", "Headers per record", "400"),
      constant(gateway, "gatewayDeliveryMs", "Time until a record is acknowledged", "5xx with each record's outcome"),
      constant(gateway, "gatewayRequestMs", "Time for a lookup, a change or a page", "503 or 504"),
      constant(gateway, "gatewayClientsMax", "Callers per node, by user and address", "the longest idle client closes, or else 429"),
      constant(gateway, "gatewayClientIdleMs", "Idle time of a caller's client", "it closes"),
      constant(gateway, "pageRecordsMax", "Records per page", "the page ends"),
      constant(gateway, "pageBytesMax", "Bytes per page; the last record may exceed it", "the page ends"),
      constant(gateway, "scanBytesMax", "Bytes that a page scans", "the page ends"),
      constant(gateway, "scanMsMax", "Time that a page scans", "the page ends"),
      constant(http, "concurrentReadsMax", "Pages read at a time per node", "further ones wait"),
      constant(http, "spareReadsMax", "Further pages, one each for users who have none in progress", "further ones wait"),
      constant(http, "waitingReadsMax", "Waiting reads per node", "429"),
      constant(gateway, "filterLengthMax", "Characters of a filter", "400"),
      constant(gateway, "filterTermsMax", "Operators, calls, names and literals of a filter", "400"),
      constant(gateway, "filterAdditionsMax", "Uses of `+` in a filter", "400"),
      constant(gateway, "filterRegexSizeMax", "Characters of a filter's patterns, with repeats written out", "400"),
      constant(gateway, "filterSubstringLengthMax", "Characters of the literal in a filter's `contains`", "400"),
      constant(gateway, "filterLoopBytesMax", "Record size for a filter with a loop or a pattern", "skipped, with a warning"),
      constant(http, "browserLoginMs", "Duration of a browser's login", "401"),
      constant(http, "browserLoginsMax", "Browser logins per node", "the oldest ends"),
      constant(http, "browserLoginsPerUserMax", "Browser logins per user and node", "the user's oldest ends"),
    ],
  },
];
