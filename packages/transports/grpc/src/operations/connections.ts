// The row of the Connections service. See table.ts.

import { type ConnectionApi, listedConnectionsMax } from "@varve/api";
import { connectionMethods } from "@varve/proto";
import { rpcsOf } from "./rpc.ts";
import { defineOperations, type Operations } from "./table.ts";
import type { ConnectionService } from "./value-types.gen.ts";

export const connectionOperations: Operations<ConnectionApi> = defineOperations<ConnectionApi, ConnectionService>(
  rpcsOf(connectionMethods),
  {
    listConnections: {
      route: "broker",
      request: ["*"],
      result: "*",
      resultBounds: { connections: listedConnectionsMax },
    },
  },
);
