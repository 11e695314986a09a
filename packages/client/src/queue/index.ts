// The public names of queues.

export type { JobFilter } from "@varve/model";
export { AckError, Job, type ReleaseOptions } from "./job.ts";
export type { DelayOptions, JobOptions } from "./job-options.ts";
export { requestBounds } from "./request-protocol.ts";
export type { Reply, RequestContext, RequestHandler, ServeOptions } from "./request-server.ts";
export { RemoteError, type RequestOptions } from "./requester.ts";
export {
  type JobHandler,
  type JobRetryOptions,
  type JobStream,
  type QueueRun,
  type RateLimit,
  type WorkControls,
  type WorkOptions,
  workBounds,
} from "./work-options.ts";
