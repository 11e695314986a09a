// Rows of docs/limits.md for live streams.

import * as shared from "../../packages/gateway/src/subscriptions/limits.ts";
import * as http from "../../packages/gateway-http/src/streams/limits.ts";
import { constant, type Section } from "./limit-table.ts";

export const streamSections: readonly Section[] = [
  {
    title: "Live streams",
    limits: [
      constant(shared, "subscriptionsMax", "Subscriptions per node", "429"),
      constant(shared, "subscribedTopicsMax", "Topics with subscribers per node", "429"),
      constant(shared, "subscriptionFiltersMax", "Different filters of subscribers per node", "429"),
      constant(shared, "subscriptionTopicsMax", "Topics of one subscription", "400, also when a pattern matches more later"),
      constant(shared, "subscriptionWildcardsMax", "Uses of `*` in one subscription", "400"),
      constant(shared, "streamCursorLengthMax", "Characters to which a cursor could grow, about 2,000 partitions", "400"),
      constant(shared, "streamEventBytesMax", "Records in one event; the last may exceed it", "the event ends"),
      constant(shared, "streamKeepaliveMs", "Silence of a subscription", "a position event"),
      constant(shared, "streamCacheBytesMax", "Each of a node's two record caches, live and catch-up", "the oldest records leave"),
      constant(shared, "streamCacheMs", "Age of a cached record", "it leaves"),
      constant(shared, "catchUpReadsMax", "Catch-up reads at a time per node", "further ones wait"),
      constant(http, "streamUnsentBytesMax", "Unsent data of one connection", "its subscriptions pause"),
      constant(http, "streamsUnsentBytesMax", "Unsent data of a node's streams", "the longest stalled connection closes"),
      constant(http, "streamCloseMs", "Time to send a stream's last frame", "connection closes"),
      constant(http, "socketMessageBytesMax", "Message from a WebSocket client", "close code 1009"),
      constant(http, "socketSubscriptionsMax", "Subscriptions per WebSocket", "429"),
      constant(http, "socketProducesMax", "Unacknowledged produce messages per WebSocket", "reading pauses"),
      constant(http, "socketInFlightBytesMax", "Their size, or that of unsent responses", "reading pauses"),
      constant(http, "socketPingMs", "Time between pings", "two without a response close the connection"),
    ],
  },
];
