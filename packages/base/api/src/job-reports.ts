// What a worker reports of a job that it holds: its progress, log, duration and result.

/** What a handler returned, in at most `jobResultBytesMax` bytes. */
export interface JobResult {
  /** How the result's bytes are encoded. With "error", the bytes are a text that says why there is no result. */
  readonly format: "json" | "bytes" | "error";
  readonly bytes: Uint8Array;
}

/** What the holder of a lock may add to the acknowledgement of a single job. */
export interface JobReport {
  /** The job's progress as JSON, in at most `jobProgressBytesMax` bytes. */
  readonly progress?: Uint8Array | undefined;
  /**
   * The handler's return value, sent with an accept. It is stored only if the record has the header
   * `varve.job.result`.
   */
  readonly result?: JobResult | undefined;
  /** Whole lines to append to the job's log, in at most `jobLogLengthMax` characters. */
  readonly log?: string | undefined;
  /** How long the handler ran. Unlike the report's other fields, it may apply to a range of jobs. */
  readonly durationMs?: number | undefined;
}
