// The options of `createAdapter`, their defaults and their validation.

import { ClusterError, type Varve } from "@varve/client";

export interface AdapterOptions {
  /**
   * The topic through which the Socket.IO servers exchange packets. Created if it is missing. Give
   * each application its own. Default "socket.io".
   */
  readonly topic?: string | undefined;
  /**
   * How long requests and `io.close()` wait, and how long the cluster may be silent before that is an
   * error. A server that is silent for 80% of this time counts as gone. Default 10,000.
   */
  readonly timeoutMs?: number | undefined;
  /** Memory for the packets that clients can recover, and as much again for sessions. Default 64 MiB. */
  readonly recoveryBytesMax?: number | undefined;
  /**
   * Called with each background error, which no call can throw. By default they go to
   * `console.error`, without quick repeats.
   */
  readonly onError?: ((error: Error) => void) | undefined;
}

export interface Settings {
  readonly topic: string;
  readonly timeoutMs: number;
  readonly heartbeatMs: number;
  readonly recoveryBytesMax: number;
  /** Reports a background error to the application. Never throws. */
  report(what: string, cause?: unknown): void;
}

const repeatAfterMs = 10_000;

export function resolveOptions(varve: Varve, options: AdapterOptions): Settings {
  if (typeof varve?.consume !== "function") throw invalid("expected a client, as from `await connect(address)`");
  const { topic = "socket.io", timeoutMs = 10_000, recoveryBytesMax = 64 * 2 ** 20, onError, ...unknown } = options;
  for (const name of Object.keys(unknown))
    throw invalid(`there is no option ${name}; the options are topic, timeoutMs, recoveryBytesMax and onError`);
  if (typeof topic !== "string" || !/^[\w.-]{1,249}$/.test(topic))
    throw invalid("topic must be 1 to 249 letters, digits, dots, dashes or underscores");
  if (!(Number.isInteger(timeoutMs) && timeoutMs >= 100 && timeoutMs <= 600_000))
    throw invalid("timeoutMs must be a whole number from 100 to 600000");
  if (!(Number.isInteger(recoveryBytesMax) && recoveryBytesMax > 0))
    throw invalid("recoveryBytesMax must be a whole number above 0");
  if (onError !== undefined && typeof onError !== "function") throw invalid("onError must be a function");

  const printedAtMs = new Map<string, number>();
  function report(what: string, cause?: unknown): void {
    const detail = cause instanceof Error ? `: ${cause.message}` : "";
    const error = new Error(`Socket.IO adapter on topic ${topic}: ${what}${detail}`, { cause });
    if (onError !== undefined) {
      try {
        onError(error);
      } catch (thrown) {
        console.error(thrown);
      }
    } else if (Date.now() - (printedAtMs.get(what) ?? 0) >= repeatAfterMs) {
      printedAtMs.set(what, Date.now());
      console.error(cause instanceof ClusterError || cause === undefined ? error.message : error);
    }
  }
  return { topic, timeoutMs, heartbeatMs: timeoutMs / 5, recoveryBytesMax, report };
}

function invalid(message: string): ClusterError {
  return new ClusterError("INVALID_CONFIG", `createAdapter: ${message}`);
}
