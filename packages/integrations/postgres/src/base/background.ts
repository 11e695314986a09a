// Keeps a relay or a sink running: starts it again after each outage, and says what it waits for.

import type { CallOptions, GroupRun, Varve, Waiter, WaitReporter } from "@varve/client";
import { errorText, untilAborted } from "@varve/runtime";
import { checkFunction, invalid } from "./options.ts";
import { Scope, sleep } from "./signals.ts";

export interface BackgroundOptions {
  /** Aborting this signal closes the relay or sink, like `close()`. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Called with each failure that the relay or sink retries or works around. A lasting failure is reported every
   * 30 s. By default the message goes to `console.error`.
   */
  readonly onError?: ((error: Error) => void) | undefined;
}

export interface Attempt {
  /** Aborts when the application closes the relay or the sink. */
  readonly closing: AbortSignal;
  /** Tells the cluster what the run is stuck on. It outlives the attempt, and closes when the run ends. */
  readonly waits: WaitReporter;
  /** Resolves the application's `ready()`. If the attempt then keeps running, its predecessor's failure is over. */
  markReady(): void;
  /** Tells the application of a failure. Never throws. */
  report(error: unknown): void;
}

export interface Background {
  /** The prefix of each message, such as "outbox shop". */
  readonly name: string;
  readonly varve: Varve;
  /** Who the run is in its reports to the cluster. */
  readonly waiter: Waiter;
  /** The application's pool or ORM. The run ends with a pool of pg, or a PGlite. */
  readonly client: object;
  /** Runs the relay or sink until a failure, or until `closing` aborts. It is called again whenever it settles. */
  attempt(attempt: Attempt): Promise<void>;
  /** Whether a failure of `attempt` ends the run. */
  isFatal(error: unknown): boolean;
}

const backoffMsMin = 100;
const backoffMsMax = 5_000;
/** An attempt counts as working once it has been ready for this long. */
const workingAfterMs = 2_000;
/** The key under which a failed attempt is reported to the cluster. No partition has this name. */
const failureKey = "failed attempt";
const repeatAfterMs = 30_000;
const rememberedMessagesMax = 100;

/**
 * Keeps a relay or sink running, and restarts it after each failure that is not fatal. The run also ends, without
 * an error, once the application has closed the client or ended the pool.
 */
export function runInBackground(background: Background, options: BackgroundOptions): GroupRun {
  const { name, varve } = background;
  if (typeof varve?.consume !== "function") throw invalid(name, "expected a client, as from createClient(address)");
  const report = reporter(name, options.onError);
  const scope = new Scope(options.signal);
  const started = Promise.withResolvers<void>();
  const waits = varve.reportWaits(background.waiter);
  const ended = Promise.withResolvers<void>();
  const removeHook = varve.onClose(() => {
    scope.abort();
    return ended.promise;
  });
  const run = repeat(background, { closing: scope.signal, waits, markReady: started.resolve, report }).finally(() => {
    removeHook();
    waits.close();
    scope[Symbol.dispose]();
    ended.resolve();
  });
  // Without a handler of its own, a failed run that the application ignores stays an unhandled rejection.
  const ready = ({ signal }: CallOptions = {}) => {
    const closed = run.then(() => Promise.reject(new Error(`${name} was closed before it was ready`)));
    return untilAborted(Promise.race([started.promise, closed]), signal);
  };
  return Object.assign(run, { ready, close: () => scope.abort() });
}

async function repeat(background: Background, attempt: Attempt): Promise<void> {
  const { closing, waits, report } = attempt;
  const client: { $client?: object; ending?: unknown; closed?: unknown } = background.client;
  const pool: typeof client = client.$client ?? client;
  const isOver = () => closing.aborted || pool.ending === true || pool.closed === true || background.varve.isClosed;
  let backoffMs = backoffMsMin;
  while (!isOver()) {
    const startMs = performance.now();
    let working: NodeJS.Timeout | undefined;
    const markReady = () => {
      working ??= setTimeout(() => waits.clear(failureKey), workingAfterMs).unref();
      attempt.markReady();
    };
    try {
      await background.attempt({ ...attempt, markReady });
    } catch (error) {
      if (background.isFatal(error)) throw error;
      if (isOver()) return;
      report(error);
      waits.set(failureKey, { error });
    } finally {
      clearTimeout(working);
    }
    backoffMs = performance.now() - startMs > backoffMsMax ? backoffMsMin : Math.min(backoffMsMax, 2 * backoffMs);
    if (!isOver()) await sleep(backoffMs * (0.5 + Math.random() / 2), closing).catch(() => {});
  }
}

function reporter(name: string, onError: BackgroundOptions["onError"]): Attempt["report"] {
  if (onError !== undefined) checkFunction(name, "onError", onError);
  const reportedAtMs = new Map<string, number>();
  return (cause) => {
    const message = `${name}: ${errorText(cause)}`;
    const nowMs = performance.now();
    if (nowMs - (reportedAtMs.get(message) ?? Number.NEGATIVE_INFINITY) < repeatAfterMs) return;
    if (reportedAtMs.size === rememberedMessagesMax) reportedAtMs.clear();
    reportedAtMs.set(message, nowMs);
    try {
      if (onError === undefined) console.error(message);
      else onError(new Error(message, { cause }));
    } catch (thrown) {
      console.error(thrown);
    }
  };
}
