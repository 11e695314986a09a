// The row of the Links service: calls between the gateways of two brokers. See table.ts.

import type { LinkPeerApi } from "@varve/api";
import { linkMethods } from "@varve/proto";
import { rpcsOf } from "./rpc.ts";
import { defineOperations, type Operations } from "./table.ts";
import type { LinkService } from "./value-types.gen.ts";

export const linkOperations: Operations<LinkPeerApi> = defineOperations<LinkPeerApi, LinkService>(rpcsOf(linkMethods), {
  callGateway: {
    route: "broker",
    request: ["nodeId", "service", "payload"],
    result: {
      decode: ({ isServed, payload }) => (isServed ? payload : undefined),
      encode: (payload) => (payload === undefined ? {} : { isServed: true, payload }),
    },
    actsAs: (from) => from,
    large: "response",
  },
});
