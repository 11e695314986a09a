// The rows of the JobCoordination service. See table.ts.

import type { JobApi, JobPeerApi } from "@varve/api";
import { jobClaimsMax } from "@varve/model";
import { jobCoordinationMethods } from "@varve/proto";
import { onePerItem } from "../admin/values.ts";
import { entriesMax } from "../limits.ts";
import { jobOperations } from "./jobs.ts";
import { rpcsOf } from "./rpc.ts";
import { defineOperations, forwarded, type Operations } from "./table.ts";
import type { JobCoordinationService } from "./value-types.gen.ts";

const service = rpcsOf<JobCoordinationService>(jobCoordinationMethods);

export const jobPeerOperations: Operations<JobPeerApi> = {
  ...forwarded(jobOperations, service),
  ...defineOperations<Omit<JobPeerApi, keyof JobApi>, JobCoordinationService>(service, {
    claimJobs: {
      route: "coordinator",
      request: ["*"],
      bounds: { claims: jobClaimsMax },
      result: "duplicates",
      large: "request",
    },
    inspectJobs: {
      route: "leader",
      request: ["*"],
      bounds: { partitions: entriesMax },
      result: "results",
      send: async (call, inspection) => onePerItem(inspection.partitions, await call(inspection)),
    },
  }),
};
