// The rows of the Jobs service. See table.ts.

import type { JobApi, JobPeerApi } from "@varve/api";
import { awaitedJobsMax, awaitJobsMsMax, letterKeysMax, type NodeId } from "@varve/model";
import { jobMethods } from "@varve/proto";
import { required } from "../admin/values.ts";
import { rpcsOf } from "./rpc.ts";
import { defineOperations, type Operations } from "./table.ts";
import type { JobService } from "./value-types.gen.ts";

export const jobOperations: Operations<JobApi> = defineOperations<JobApi, JobService, keyof JobPeerApi>(
  rpcsOf(jobMethods),
  {
    describeJob: {
      route: "forward to coordinator",
      request: ["*"],
      result: { decode: ({ job }) => required(job, "job"), encode: (job) => ({ job }) },
      large: "response",
    },
    awaitJobs: {
      route: "coordinator",
      request: {
        decode: (request) => [
          { ...request, jobs: request.jobs.map((job) => ({ ...job, position: required(job.position, "position") })) },
        ],
        encode: (request) => request,
      },
      bounds: { jobs: awaitedJobsMax },
      result: {
        decode: ({ coordinatorId, updates, isUnstarted }) => ({
          coordinatorId: coordinatorId as NodeId,
          updates: updates.map(({ index, job }) => ({ index, job: required(job, "job") })),
          isUnstarted,
        }),
        encode: (response) => response,
      },
      resultBounds: { updates: awaitedJobsMax },
      waitMs: ({ maxWaitMs }) => Math.min(maxWaitMs, awaitJobsMsMax),
    },
    locateDeadLetters: { route: "leader", request: ["*"], bounds: { keys: letterKeysMax }, result: "ranges" },
  },
);
