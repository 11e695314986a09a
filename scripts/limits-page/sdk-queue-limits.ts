// Rows of docs/limits.md for the SDK's queue workers and requests.

import * as acquirer from "../../packages/client/src/queue/acquirer.ts";
import * as prefetchBuffer from "../../packages/client/src/queue/prefetch-buffer.ts";
import * as requestProtocol from "../../packages/client/src/queue/request-protocol.ts";
import * as requester from "../../packages/client/src/queue/requester.ts";
import * as peek from "../../packages/client/src/queue-admin/peek.ts";
import { constant, type Section } from "./limit-table.ts";

export const sdkQueueSections: readonly Section[] = [
  {
    title: "Queues in the SDK",
    limits: [
      constant(acquirer, "acquireBytesMax", "Jobs in one response, unless the first is larger", "next request"),
      constant(acquirer, "unsettledAcksMax", "Unconfirmed acks per worker", "no jobs acquired"),
      constant(prefetchBuffer, "prefetchBytesMax", "Unstarted jobs per worker", "no jobs acquired"),
      constant(prefetchBuffer, "prefetchWaitMsMax", "Time that a locked job waits for a handler", "returned to the queue"),
      constant(peek, "peekedJobsMax", "Jobs that one `peek` returns", "INVALID_CONFIG"),
      constant(requester, "pendingRequestsMax", "Requests without a reply, per client", "THROTTLING_QUOTA_EXCEEDED"),
      constant(requester, "replyReaderIdleMs", "Time that a reply reader stays open without requests", "closed until the next request"),
      constant(requestProtocol, "requestIdLengthMax", "Characters of a request's id", "the server rejects the request"),
    ],
  },
];
