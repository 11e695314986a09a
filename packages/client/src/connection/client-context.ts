// State shared by the producers, consumers and admin client of one `Varve`.

import type { Hashing, Ports } from "@varve/runtime";
import type { WaitWarnings } from "../base/retries/wait-warnings.ts";
import type { ClientLog, LogFields } from "../base/telemetry/client-log.ts";
import type { Tracing } from "../base/telemetry/tracing.ts";
import type { Brokers, BrokersOptions } from "./brokers/brokers.ts";
import type { CoordinatorCalls } from "./brokers/coordinator-calls.ts";
import type { MetadataCache } from "./metadata/metadata-cache.ts";

/** A client's I/O. If these are supplied, the client uses none of Node's, and does not load gRPC. */
export type ClientPorts = Pick<Ports, "clock" | "entropy" | "network" | "compression"> & {
  /** The hash functions, which are needed for SCRAM logins and to set passwords. */
  readonly hashing?: Hashing | undefined;
  readonly heap?: Heap | undefined;
  /** Returns what the application has registered through `@opentelemetry/api`. Needed for tracing. */
  readonly openTelemetry?: (() => object | undefined) | undefined;
  /**
   * Tells a call which transaction's function has made it. Each client needs its own.
   * @internal
   */
  readonly transactionScope?: TransactionScope | undefined;
  /**
   * Direct calls to the local broker, for a client inside a broker's process. @internal
   */
  readonly localCalls?: BrokersOptions["localCalls"];
};

/** Carries a transaction through the asynchronous calls that its function starts. */
export interface TransactionScope {
  /**
   * Runs a transaction's function, so that the calls which it makes can find the transaction.
   * @param forCall is called at the start of each call that may have to wait for a transaction.
   */
  run<Result>(forCall: () => ScopedTransaction, work: () => Result): Result;
  getStore(): (() => ScopedTransaction) | undefined;
}

/** What a call may ask of the transaction whose function has made it. */
export interface ScopedTransaction {
  /** Whether the transaction's function is still running, and has sent a record to the partition below this offset. */
  holdsBack(topic: string, partition: number, offset: number): boolean;
  /** Aborts a pipeline's transaction, so that the pipeline repeats it. Other transactions leave that to their function. */
  abortAndRepeat?(reason: string): void;
}

export interface Heap {
  /** Learns the size of each consumed batch and of all fetched ones, so that it can help the garbage collector. */
  consumed(bytes: number, aliveBytes: number): void;
  /** Called for a buffer that several records share: transferring it to a worker would empty them all. */
  readonly preventTransfer: (bytes: Uint8Array) => void;
}

/** The calls and objects whose options are checked, as warnings name them. */
export type OptionPlace =
  | "connect"
  | "tls"
  | "auth"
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
  readonly unknownOptions: OptionChecker;
  /** Reports a likely mistake or a long wait to `onWarning` and the logger, or else as a process warning. */
  readonly warn: (message: string, fields?: Partial<LogFields>) => void;
  readonly log: ClientLog;
  readonly tracing: Tracing;
  readonly waits: WaitWarnings;
  /** Where the client runs; undefined if consumers read only from leaders. */
  readonly rack?: string | undefined;
  readonly requestTimeoutMs: number;
  readonly unknownTopicMs: number;
  readonly retryBackoffMs: number;
  readonly retryBackoffMsMax: number;
}
