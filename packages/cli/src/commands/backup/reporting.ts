// Reports the progress of a backup, check or restore on standard error, and gives its errors their own advice.

import process from "node:process";
import type { TransferOptions, TransferProgress } from "@varve/backup";
import { ClusterError, roundedDuration } from "@varve/model";
import { ObjectStoreError } from "@varve/runtime";
import { exitOf } from "../../failures/exit-codes.ts";
import { CommandError } from "../../failures/failure.ts";
import { progressBar } from "../../terminal/progress-bar.ts";
import { printable, sized } from "../../terminal/table.ts";

interface ReportContext {
  readonly flags: { readonly throttle?: number | undefined; readonly format?: string };
  readonly say: (line: string) => void;
  readonly signal: AbortSignal;
}

type Terminal = Pick<NodeJS.WriteStream, "isTTY" | "columns" | "write">;

const lineIntervalMs = 5_000;
const redrawMs = 200;
const eraseLine = "\r\u001b[K";

/**
 * Shows progress as a bar on a terminal. Elsewhere it prints at most one line per interval, and none
 * before the first has passed.
 */
export class TransferReport {
  readonly options: TransferOptions;
  readonly #say: ReportContext["say"];
  readonly #terminal: Terminal;
  readonly #isSilent: boolean;
  #reportedMs = performance.now();
  /** The end of the last wait for the store that was announced. */
  #announcedUntilMs = 0;
  /** When the progress bar was last drawn. Undefined while it is not on the screen. */
  #drawnMs: number | undefined;

  constructor({ flags, say, signal }: ReportContext, terminal: Terminal = process.stderr) {
    this.#say = say;
    this.#terminal = terminal;
    this.#isSilent = flags.format === "json";
    const reports = {
      onProgress: (progress: TransferProgress) => this.#show(progress),
      onWait: (cause: string) => this.#report(`still trying: ${printable(cause)}`),
    };
    this.options = { signal, bytesPerSecond: flags.throttle, ...(!this.#isSilent && reports) };
  }

  /** Reports a wait for the store. A long one is announced at once, since nothing else is printed until it ends. */
  readonly onStoreWait = (error: ClusterError, waitMs: number): void => {
    const nowMs = performance.now();
    if (this.#isSilent || nowMs < this.#announcedUntilMs) return;
    if (waitMs <= lineIntervalMs) return this.#report(`still trying: ${printable(error.message)}`);
    this.#announcedUntilMs = nowMs + waitMs;
    this.#print(`waiting ${roundedDuration(waitMs)} for the store: ${printable(error.message)}`);
  };

  /** Starts the first interval again, for another transfer. */
  restart(): void {
    this.#reportedMs = performance.now();
  }

  /** Erases the progress bar. Call this before printing anything. */
  readonly clear = (): void => {
    if (this.#drawnMs !== undefined) this.#terminal.write(eraseLine);
    this.#drawnMs = undefined;
  };

  #show({ step, bytes, totalBytes }: TransferProgress): void {
    const { isTTY, columns } = this.#terminal;
    if (!isTTY)
      return this.#report(`${step}: ${sized(bytes)}${totalBytes === undefined ? "" : ` of ${sized(totalBytes)}`}`);
    if (this.#drawnMs !== undefined && performance.now() - this.#drawnMs < redrawMs) return;
    this.#drawnMs = performance.now();
    // A line that wraps could not be erased.
    this.#terminal.write(eraseLine + progressBar(step, bytes, totalBytes).slice(0, (columns || 80) - 1));
  }

  #report(line: string): void {
    if (performance.now() - this.#reportedMs >= lineIntervalMs) this.#print(line);
  }

  #print(line: string): void {
    this.#reportedMs = performance.now();
    this.clear();
    this.#say(`varve: ${line}`);
  }
}

/**
 * Rethrows an error with advice about the backup store. The CLI's default advice for the same error codes is about
 * brokers and their logs.
 */
export function withStoreAdvice(error: unknown): never {
  if (!(error instanceof ClusterError)) throw error;
  const help = error.cause instanceof ObjectStoreError ? adviceFor(error.cause) : advice[error.code];
  throw help === undefined ? error : new CommandError(exitOf(error.code), error.message, { cause: error, help });
}

/**
 * Rethrows an error of `varve backup create` with advice. In that command, corruption concerns the cluster's logs;
 * other errors concern the backup store.
 */
export function withCreateAdvice(error: unknown): never {
  if (!(error instanceof ClusterError && error.code === "CORRUPT_MESSAGE")) return withStoreAdvice(error);
  const help =
    "`varve cluster health` lists the corrupt logs and missing tiered objects. Repair them and repeat the command, " +
    "or back up the other topics with --topics '*,!NAME'. `varve backup verify` checks the backups' own objects.";
  throw new CommandError(exitOf(error.code), error.message, { cause: error, help });
}

function adviceFor({ throttleMs, isTransient }: ObjectStoreError): string {
  if (throttleMs !== undefined) return "The store keeps throttling. Repeat the command later; it continues the work.";
  if (isTransient) return "The store keeps failing. Repeat the command once it works again; it continues the work.";
  return "Check that the bucket or directory exists, the settings in --store, and the credentials with their permissions.";
}

const advice: Partial<Record<ClusterError["code"], string>> = {
  CORRUPT_MESSAGE:
    "`varve backup verify` lists the bad objects of a backup, and `varve backup restore --allow-gaps` restores the rest. `varve cluster health` lists the corrupt logs.",
  KAFKA_STORAGE_ERROR:
    "Check the store, and the brokers' disks with `varve cluster health`. The same command continues the work.",
  RESOURCE_NOT_FOUND: "`varve backup ls` lists the backups.",
  TOPIC_ALREADY_EXISTS: "Restore the topic under another name, with --topic NAME --as NEW.",
  POLICY_VIOLATION: "To restore one topic into a cluster that is in use, add --topic.",
};
