// What a caller asks of a replay, and the checks that need no cluster.

import type { Codec, ConsumerRecord, Isolation, LogPlaceInput } from "@varve/client";
import { ReplayError } from "./error.ts";

/** One end of a range. A relative time counts back from the first run; `group` is its committed offsets. */
export type Bound = LogPlaceInput | { readonly group: string };

/** Records of one topic. */
export interface Selection {
  readonly topic: string;
  /** Inclusive. Default "earliest". */
  readonly from?: Bound | undefined;
  /** Exclusive. Default "latest". */
  readonly until?: Bound | undefined;
  /** Default: all. */
  readonly partitions?: readonly number[] | undefined;
  /** A CEL filter. */
  readonly where?: string | undefined;
  /** Default "read-committed": no aborted records, and "latest" is the last stable offset. */
  readonly isolation?: Isolation | undefined;
  /** Skips offsets that retention has deleted instead of failing. */
  readonly skipExpired?: boolean | undefined;
}

export interface TopicTarget {
  /** Created like the source if it is missing. */
  readonly topic: string;
  /** Default "none". */
  readonly compression?: Codec | undefined;
}

export interface FileTarget {
  /** Receives one JSON object per line. */
  readonly file: string;
  /** Allows a new replay to replace a file that is not empty. */
  readonly overwrite?: boolean | undefined;
}

export interface OutputTarget {
  /** Receives whole JSON lines. This target keeps no checkpoint. */
  readonly output: (lines: Uint8Array) => unknown;
}

export interface HttpTarget {
  /** Receives one POST per record. */
  readonly url: string;
  /** Sent with every request and never stored. */
  readonly headers?: Readonly<Record<string, string>> | undefined;
  /** Attempts per record. Default 5. */
  readonly attempts?: number | undefined;
  /** Per attempt. Default 10,000. */
  readonly timeoutMs?: number | undefined;
}

/** Awaited for each record. If it throws, the replay stops and resumes at that record. */
export type Handler = (record: ConsumerRecord, context: { readonly signal: AbortSignal }) => unknown;

export interface HandlerTarget {
  readonly handler: Handler;
  /** Tells this handler's checkpoint from another's. Required with `stateDirectory`. */
  readonly name?: string | undefined;
}

export type ReplayTarget = TopicTarget | FileTarget | OutputTarget | HttpTarget | HandlerTarget;

export interface ReplaySpec extends Selection {
  readonly to: ReplayTarget;
  /** At most this many records per second. */
  readonly rate?: number | undefined;
  /** Reproduces the original timing, this many times faster. */
  readonly speed?: number | undefined;
  /** Holds a checkpoint per replay. Without it, every run starts from the beginning. */
  readonly stateDirectory?: string | undefined;
  /** Ignores an existing checkpoint and replays the range again. */
  readonly restart?: boolean | undefined;
}

/** @throws {ReplayError} unless each value is undefined or a positive number. */
export function checkPositive(values: Readonly<Record<string, number | undefined>>): void {
  for (const [name, value] of Object.entries(values)) {
    if (value === undefined || (Number.isFinite(value) && value > 0)) continue;
    throw new ReplayError("invalid", `${name} must be a number above 0, not ${value}`);
  }
}
