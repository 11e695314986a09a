// The public names of queues.

export type { JobFilter } from "@varve/model";
export { AckError, Job, type PostponeOptions, type ReleaseOptions } from "./job.ts";
export type { DelayOptions, JobOptions } from "./job-options.ts";
export type { Reply, RequestContext, RequestHandler, ServeOptions } from "./request-server.ts";
export { RemoteError, type RequestOptions } from "./requester.ts";
export type {
  JobHandler,
  JobRetryOptions,
  JobStream,
  QueueRun,
  RateLimit,
  WorkControls,
  WorkOptions,
} from "./work-options.ts";
