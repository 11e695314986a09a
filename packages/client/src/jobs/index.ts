// The public names of queues.

export type { JobFilter } from "@varve/model";
export type { DelayOptions, JobOptions } from "../base/records/job-options.ts";
export { AckError, Job, type PostponeOptions, type ReleaseOptions } from "../log/job-records/job.ts";
export type { JobOf, ReplyOf, TypedJobStream } from "./client-calls/inference.ts";
export type { Reply, RequestContext, RequestHandler, ServeOptions } from "./request-reply/request-server.ts";
export { RemoteError, type RequestOptions } from "./request-reply/requester.ts";
export type {
  BatchWorkOptions,
  JobBatch,
  JobHandler,
  JobRetryOptions,
  JobStream,
  QueueRun,
  RateLimit,
  WorkControls,
  WorkOptions,
} from "./settings/work-options.ts";
