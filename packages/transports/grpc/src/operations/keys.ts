// The rows of the Keys service. See table.ts.

import type { KeyApi } from "@varve/api";
import { keyMethods } from "@varve/proto";
import { mapOutcomes, required } from "../admin/values.ts";
import { acquireWaitMsMax, entriesMax } from "../limits.ts";
import { rpcsOf } from "./rpc.ts";
import { defineOperations, type Operations } from "./table.ts";
import type { KeyService } from "./value-types.gen.ts";

const waitMs = ({ maxWaitMs }: { readonly maxWaitMs: number }) => Math.min(maxWaitMs, acquireWaitMsMax);

export const keyOperations: Operations<KeyApi> = defineOperations<KeyApi, KeyService>(rpcsOf(keyMethods), {
  readKeys: {
    route: "leader",
    request: { decode: (request) => [{ ...request, maxWaitMs: waitMs(request) }], encode: (request) => request },
    bounds: { entries: entriesMax },
    result: {
      decode: ({ results }) => mapOutcomes(results, (page) => ({ ...page, next: required(page.next, "next") })),
      encode: (results) => ({ results }),
    },
    waitMs,
    endsAtDrain: true,
    large: "response",
  },
  appendKeys: {
    route: "leader",
    request: {
      decode: (request) => {
        const entries = request.entries.map((entry) => ({ ...entry, after: required(entry.after, "after") }));
        return [{ ...request, entries, maxWaitMs: waitMs(request) }];
      },
      encode: (request) => request,
    },
    bounds: { entries: entriesMax },
    result: "results",
    waitMs,
    large: "request",
  },
});
