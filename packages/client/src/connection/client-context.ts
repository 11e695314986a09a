// State shared by the producers, consumers and admin client of one `Varve`.

import type { Hashing, Ports } from "@varve/runtime";
import type { WaitWarnings } from "../base/retries/wait-warnings.ts";
import type { ClientLog, LogFields } from "../base/telemetry/client-log.ts";
import type { Tracing } from "../base/telemetry/tracing.ts";
import type { Brokers, BrokersOptions } from "./brokers/brokers.ts";
import type { CoordinatorCalls } from "./brokers/coordinator-calls.ts";
import type { MetadataCache } from "./metadata/metadata-cache.ts";
import type { StartHolds } from "./start-holds.ts";
import type { WaitReports } from "./waits/wait-reports.ts";

/** A client's I/O. If these are supplied, the client uses none of Node's, and does not load gRPC. */
export type ClientPorts = Pick<Ports, "clock" | "entropy" | "network" | "compression"> & {
  /** The hash functions, which are needed for SCRAM logins and to set passwords. */
  readonly hashing?: Hashing | undefined;
  readonly heap?: Heap | undefined;
  /** Returns what the application has registered through `@opentelemetry/api`. Needed for tracing. */
  readonly openTelemetry?: (() => object | undefined) | undefined;
  /**
   * Lets an SDK call find the transaction whose callback made the call, as `AsyncLocalStorage` does. Each client
   * needs its own.
   * @internal
   */
  readonly transactionScope?: TransactionScope | undefined;
  /** Lets a job's call find the step whose function made it. @internal */
  readonly stepScope?: StepScope | undefined;
  /**
   * Direct calls to the local broker, for a client inside a broker's process. @internal
   */
  readonly localCalls?: BrokersOptions["localCalls"];
};

/** Makes a running step findable from all asynchronous calls that its function starts. */
export interface StepScope {
  /** @param rejectCall ends the step with an error if it belongs to that job, and returns whether it has. */
  run<Result>(rejectCall: (job: unknown) => boolean, work: () => Result): Result;
  getStore(): ((job: unknown) => boolean) | undefined;
}

/** Makes a transaction findable from all asynchronous calls that its callback starts, as `AsyncLocalStorage` does. */
export interface TransactionScope {
  /**
   * Runs a transaction's function, so that the calls which it makes can find the transaction.
   * @param forCall is called at the start of each call that may have to wait for a transaction.
   */
  run<Result>(forCall: () => ScopedTransaction, work: () => Result): Result;
  getStore(): (() => ScopedTransaction) | undefined;
}

/**
 * The enclosing transaction, as seen by an SDK call made from its callback. A call that waits for a job uses it to
 * detect that it would be waiting for this very transaction.
 */
export interface ScopedTransaction {
  /**
   * Whether this transaction keeps read-committed readers from reaching `offset`: its callback is still running,
   * and it has written an earlier record to the partition.
   */
  holdsBack(topic: string, partition: number, offset: number): boolean;
  /**
   * Aborts the transaction so that its pipeline runs it again. Absent for `varve.transaction`, where the
   * application's callback decides what to do.
   */
  abortAndRepeat?(reason: string): void;
}

export interface Heap {
  /**
   * Reports that a consumer has delivered a batch of `bytes`, while it holds `aliveBytes` of fetched data in all.
   * The runtime uses these sizes to help the garbage collector.
   */
  consumed(bytes: number, aliveBytes: number): void;
  /**
   * Marks a buffer that several records share as not transferable, since transferring it to a worker thread would
   * empty all those records.
   */
  readonly preventTransfer: (bytes: Uint8Array) => void;
}

/** The name of an SDK call or object that takes options, as a warning about an unknown option prints it. */
export type OptionPlace =
  | "producer"
  | "send"
  | "producer.send"
  | "record"
  | "jobOptions"
  | "reply"
  | "consume"
  | "assignment"
  | "group consume"
  | "run"
  | "retry"
  | "work"
  | "work retry"
  | "serve"
  | "request"
  | "result"
  | "delayed"
  | "transaction"
  | "pipeline"
  | "createTopic"
  | "alterConfigs"
  | "deleteRecords"
  | "balance"
  | "admin";

export interface OptionChecker {
  /** Warns of options that the SDK ignores. */
  check(place: OptionPlace, given: object | undefined): void;
  /** Warns of a likely mistake in an option, once per text. */
  warnOnce(message: string): void;
}

export interface ClientContext {
  readonly ports: ClientPorts;
  readonly brokers: Brokers;
  readonly coordinators: CoordinatorCalls;
  readonly metadata: MetadataCache;
  readonly startHolds: StartHolds;
  readonly unknownOptions: OptionChecker;
  /** Reports a likely mistake or a long wait to `onWarning` and the logger, or else as a process warning. */
  readonly warn: (message: string, fields?: Partial<LogFields>) => void;
  readonly log: ClientLog;
  readonly tracing: Tracing;
  readonly waits: WaitWarnings;
  readonly waitReports: Pick<WaitReports, "open">;
  /** Where the client runs; undefined if consumers read only from leaders. */
  readonly rack?: string | undefined;
  readonly requestTimeoutMs: number;
  readonly unknownTopicMs: number;
  readonly retryBackoffMs: number;
  readonly retryBackoffMsMax: number;
}
