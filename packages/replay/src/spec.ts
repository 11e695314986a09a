// What a caller asks of a replay, and the checks that need no cluster.

import type { Codec, ConsumerRecord } from "@varve/client";
import { ReplayError } from "./error.ts";
import type { PlannedRange } from "./planned-range.ts";
import type { Selection } from "./selection.ts";

export interface TopicTarget {
  /** The topic to write to. If it is missing, it is created like the source topic. */
  readonly topic: string;
  /** The codec for the written batches. Default "none". */
  readonly compression?: Codec | undefined;
}

export interface FileTarget {
  /** The path of the file to write, with one JSON object per line. */
  readonly file: string;
  /** Allows a new replay to replace a file that is not empty. */
  readonly overwrite?: boolean | undefined;
}

export interface OutputTarget {
  /** Called with the replayed records as whole JSON lines. This target keeps no checkpoint. */
  readonly output: (lines: Uint8Array) => unknown;
}

export interface HttpTarget {
  /** The URL that receives one POST per record. */
  readonly url: string;
  /** HTTP headers for every request. They are never stored in the checkpoint. */
  readonly headers?: Readonly<Record<string, string>> | undefined;
  /**
   * The most requests for one record, including the first. By default there are 5, and after a 429 or 503 as many
   * more as it takes to wait for a minute.
   */
  readonly attempts?: number | undefined;
  /** The time limit for one HTTP request. Default 10,000. */
  readonly timeoutMs?: number | undefined;
  /**
   * The most requests at a time, from 1 to 256. Default 8. Records with the same key are sent one after another, and
   * so are a partition's records without a key.
   */
  readonly concurrency?: number | undefined;
  /**
   * Sets up to this many records aside that the URL rejects, counted over all runs, instead of stopping at them. The
   * result lists them. From 0, the default, to 10,000.
   */
  readonly skipRejected?: number | undefined;
}

/**
 * A replay's handler, which is awaited for each record. If it throws, the replay stops and resumes
 * at that record.
 */
export type Handler = (record: ConsumerRecord, context: { readonly signal: AbortSignal }) => unknown;

export interface HandlerTarget {
  readonly handler: Handler;
  /**
   * A name that tells this handler's checkpoint from those of other handlers. Required with
   * `stateDirectory`.
   */
  readonly name?: string | undefined;
}

/**
 * A consumer group of the SDK or a queue, running or not. It gets the selected records that it has finished again, and the later
 * records of their keys, in order. That is a *repair*. No other reader sees anything.
 */
export interface GroupTarget {
  readonly group: string;
  /** Gives the selected records new idempotency keys, so that a handler which deduplicates does not skip them. Not for a queue. */
  readonly newKeys?: boolean | undefined;
}

export type ReplayTarget = TopicTarget | FileTarget | OutputTarget | HttpTarget | HandlerTarget | GroupTarget;

export interface ReplaySpec extends Selection {
  /** Where the records go: a topic, a file, an output function, a URL, a handler or a consumer group. */
  readonly to: ReplayTarget;
  /**
   * A plan that `planReplay` has made for this selection and target. The run then replays exactly the plan's range,
   * or fails before it writes.
   */
  readonly plan?: PlannedRange | undefined;
  /** Limits the replay to this many records per second. */
  readonly rate?: number | undefined;
  /** Reproduces the original timing, this many times faster. */
  readonly speed?: number | undefined;
  /**
   * The directory that holds a checkpoint per replay. Without it, every run starts from the
   * beginning.
   */
  readonly stateDirectory?: string | undefined;
  /** Ignores an existing checkpoint and replays the range again. */
  readonly restart?: boolean | undefined;
}

/**
 * Validates numeric options.
 * @throws {ReplayError} unless each value is undefined or a positive number.
 */
export function checkPositive(values: Readonly<Record<string, number | undefined>>): void {
  for (const [name, value] of Object.entries(values)) {
    if (value === undefined || (Number.isFinite(value) && value > 0)) continue;
    throw new ReplayError("invalid", `${name} must be a number above 0, not ${value}`);
  }
}
