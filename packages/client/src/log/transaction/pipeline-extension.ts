// Where `@varve/client/state` plugs into a pipeline, so that the SDK's root loads none of its code.

import { ClusterError } from "@varve/model";
import { describeValue } from "../../base/errors/describe-value.ts";
import type { Values } from "../../base/options/options.ts";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import type { Member, MemberExtension } from "../group/member.ts";
import type { OpenTransaction } from "./open-transaction.ts";
import type { PipelineHandler, PipelineOptions, pipelineBounds } from "./options.ts";
import type { PipelineAttempts } from "./pipeline-attempts.ts";
import type { PipelineInputs } from "./pipeline-inputs.ts";

/**
 * How a pipeline's transaction has ended. After "unknown", the pipeline has already moved its input partitions
 * back to the group's committed offsets.
 */
export type TransactionOutcome = "committed" | "aborted" | "unknown";

/**
 * The source of a pipeline's work: it waits for input records, and runs the handler on them within each
 * transaction. Plain and stateful pipelines each have an implementation.
 */
export interface Feed {
  /** The input record that the pipeline's handler is processing now, if any. */
  readonly inHand: ConsumerRecord | undefined;
  /** The record that the handler was processing when the current transaction timed out. */
  readonly timedOut: ConsumerRecord | undefined;
  /**
   * Waits until there is input for a transaction.
   * @returns false if the member is closing.
   */
  waitForInput(): Promise<boolean>;
  /**
   * Starts a new transaction's work, by registering the partition whose input is ready with `inputs`.
   * @returns false if that partition was revoked meanwhile.
   */
  begin(inputs: PipelineInputs): boolean;
  fill(tx: OpenTransaction, inputs: PipelineInputs): Promise<void>;
  /**
   * Called after each of the pipeline's transactions with its outcome, before its input partitions can be handed
   * to another member.
   */
  end?(outcome: TransactionOutcome): Promise<void>;
  /**
   * Waits until the retry backoff of a record whose handler failed has ended. No transaction is open meanwhile, so
   * read-committed readers are not blocked.
   */
  awaitBackoff(): Promise<void>;
  /**
   * Frees the resources used to process the pipeline's input, such as state stores, after the member has left its
   * group.
   */
  close?(): Promise<void>;
}

export interface PipelineExtension extends MemberExtension {
  /** Sets up what the pipeline's state needs, such as its topics, before the member joins. */
  prepare(signal: AbortSignal): Promise<void>;
  createFeed(member: Member, attempts: PipelineAttempts, limits: Values<typeof pipelineBounds>): Feed;
}

/** The `state` option of a pipeline. `State` is the type of the handler's `tx.state`. */
export interface StateDefinition<State = unknown> {
  /** Carries the type of `tx.state` for inference. The property does not exist at run time. */
  readonly "~state": State;
}

/** How a pipeline with state finds the key and the time of a record. */
export interface StateInputOptions<Item> {
  /**
   * Returns the key by which a record is aggregated, joined or given state. Records then pass
   * through a repartition topic. Default: the record's key.
   */
  readonly groupBy?: ((record: Item) => string) | undefined;
  /** A record's event time, in milliseconds since the Unix epoch. Default: its timestamp. */
  readonly time?: ((record: Item) => number) | undefined;
  /**
   * Passes every input through a repartition topic, in the order of time. Equal keys then reach the
   * same partition whichever partitioner wrote them, and the inputs may gain partitions. Default
   * false.
   */
  readonly repartition?: boolean | undefined;
  /** Whether the pipeline stops or warns if equal keys may be in different partitions. Default true. */
  readonly checkKeys?: boolean | undefined;
}

export type ExtendedPipeline = readonly [PipelineOptions, PipelineHandler, PipelineExtension];

/**
 * The run-time form of a pipeline's `state` option. Its `attach` turns the application's options and handler into
 * those of a stateful pipeline.
 */
export interface StateAttacher {
  attach(context: ClientContext, options: object, handler: unknown): ExtendedPipeline;
}

/**
 * Applies a pipeline's `state` option.
 * @returns undefined for a pipeline without state.
 * @throws {ClusterError} INVALID_CONFIG
 */
export function attachState(context: ClientContext, given: object, handler: unknown): ExtendedPipeline | undefined {
  const { state, ...options } = (given ?? {}) as { readonly state?: StateAttacher };
  if (state === undefined) return undefined;
  if (typeof state?.attach === "function") return state.attach(context, options, handler);
  const expected = 'pass keyedState(), from "@varve/client/state"';
  throw new ClusterError("INVALID_CONFIG", `state is ${describeValue(state)}; ${expected}`);
}
