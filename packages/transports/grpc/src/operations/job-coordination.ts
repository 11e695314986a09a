// The rows of the JobCoordination service. See table.ts.

import type { JobApi, JobPeerApi } from "@varve/api";
import { jobClaimsMax } from "@varve/model";
import { onePerItem } from "../admin/values.ts";
import { entriesMax } from "../limits.ts";
import { jobOperations } from "./jobs.ts";
import { defineOperations, forwarded, type Operations } from "./table.ts";
import { type JobCoordinationService, jobCoordinationService } from "./values.gen.ts";

const service = jobCoordinationService();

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
