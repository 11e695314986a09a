// The rows of the Exchanges service. See table.ts.

import { declarationsPerCallMax, type ExchangeApi, listedDeclarationsMax, listedVirtualHostsMax } from "@varve/api";
import { exchangeMethods } from "@varve/proto";
import { rpcsOf } from "./rpc.ts";
import { defineOperations, type Operations } from "./table.ts";
import type { ExchangeService } from "./value-types.gen.ts";

const each = (max: number) => ({ exchanges: max, queues: max, bindings: max });

export const exchangeOperations: Operations<ExchangeApi> = defineOperations<ExchangeApi, ExchangeService>(
  rpcsOf(exchangeMethods),
  {
    listDeclarations: {
      route: "any",
      request: ["*"],
      result: "*",
      resultBounds: { ...each(listedDeclarationsMax), virtualHosts: listedVirtualHostsMax },
    },
    declare: { route: "any", request: ["*"], bounds: each(declarationsPerCallMax), result: "outcomes" },
  },
);
