// Hedged requests: tries brokers in rotation without waiting for a slow one. The first response
// wins, unless it is only a fallback.

import { ClusterError, type ErrorCode, hasCode } from "@varve/model";
import { type Clock, onAbort, type Timer } from "@varve/runtime";
import { isAccessError, TlsError } from "@varve/transport-grpc";

/** How long to wait for a response before also trying the next broker. */
const hedgeDelayMs = 250;
/**
 * The longest wait before also trying the next broker. The wait doubles per outstanding request, to avoid flooding
 * a slow network.
 */
const hedgeDelayMsMax = 1_000;

/** The error codes of a broker that is down, shutting down, partitioned or in another cluster. */
const brokerUnavailableCodes: ReadonlySet<ErrorCode> = new Set([
  "NETWORK_EXCEPTION",
  "BROKER_NOT_AVAILABLE",
  "NOT_CONTROLLER",
  "REQUEST_TIMED_OUT",
  "INCONSISTENT_CLUSTER_ID",
]);

/** Whether the same request may succeed at another broker. */
export function isBrokerUnavailable(error: unknown): boolean {
  return error instanceof ClusterError && brokerUnavailableCodes.has(error.code);
}

export interface BrokerResponse<T> {
  readonly value: T;
  /** The broker that responded. */
  readonly address: string;
}

/** Describes the responses that are used only if no other broker gives a better one. */
export interface Fallback<T> {
  readonly matches: (response: BrokerResponse<T>) => boolean;
  /**
   * How long after the start of a request the client still waits for a better response from another broker, before
   * it uses a fallback response.
   */
  readonly waitMs: number;
}

export interface HedgeOptions<T> {
  readonly fallback?: Fallback<T>;
  readonly clock: Clock;
  /** The brokers' addresses, in the order in which they are tried. Must not be empty. */
  readonly addresses: readonly string[];
  /** Sends the request to one broker, and must be safe to repeat. Its signal aborts when another broker responds. */
  readonly send: (address: string, signal: AbortSignal) => Promise<T>;
  /**
   * Whether to throw the TLS error if some brokers are unavailable and the others fail TLS. A client that has
   * never connected is probably misconfigured, while any other should wait for the outage to end.
   */
  readonly prefersTlsError: boolean;
  /** Called for a broker that failed, or did not respond within the hedge delay. */
  readonly onUnresponsive: (address: string) => void;
}

/**
 * Sends a request to one broker after another without waiting for slow ones, and returns the first good response.
 * @throws at once, an error that any broker would return; the last error if all brokers fail; the signal's reason.
 */
export function hedgedRequest<T>(
  { clock, addresses, send, prefersTlsError, onUnresponsive, fallback }: HedgeOptions<T>,
  signal: AbortSignal,
): Promise<BrokerResponse<T>> {
  return new Promise((resolve, reject) => {
    // Each attempt has its own signal, because Node 20 warns of more than ten listeners on one.
    const attempts: AbortController[] = [];
    let isSettled = false;
    let inFlight = 0;
    let failure: unknown;
    const deniedBy = new Set<string>();
    let hedgeTimer: Timer | undefined;
    const fallbackAtMs = fallback === undefined ? 0 : clock.monotonicMs() + fallback.waitMs;
    let held: { readonly use: () => void; readonly timer: Timer } | undefined;
    const settle = (complete: () => void) => {
      if (isSettled) return;
      isSettled = true;
      hedgeTimer?.cancel();
      held?.timer.cancel();
      stopListening();
      complete();
      const reason = signal.aborted
        ? signal.reason
        : new ClusterError("INVALID_REQUEST", "another broker responded first");
      for (const attempt of attempts) attempt.abort(reason);
    };
    const abort = () => settle(() => reject(signal.reason));
    const moveOn = () => {
      // After the first pass, only the hedge timer sends further requests.
      if (attempts.length < addresses.length) sendNext();
      else if (inFlight === 0 && held !== undefined) held.use();
      else if (inFlight === 0) settle(() => reject(failure));
    };
    const onResponse = (response: BrokerResponse<T>) => {
      const use = () => settle(() => resolve(response));
      if (isSettled || !fallback?.matches(response)) return use();
      inFlight -= 1;
      held ??= { use, timer: clock.setTimer(Math.max(0, fallbackAtMs - clock.monotonicMs()), use) };
      moveOn();
    };
    const sendNext = () => {
      const address = addresses[attempts.length % addresses.length]!;
      const attempt = new AbortController();
      attempts.push(attempt);
      inFlight += 1;
      hedgeTimer?.cancel();
      hedgeTimer = clock.setTimer(Math.min(hedgeDelayMsMax, hedgeDelayMs * 2 ** (inFlight - 1)), () => {
        onUnresponsive(address);
        sendNext();
      });
      send(address, attempt.signal).then(
        (value) => onResponse({ value, address }),
        (error: unknown) => {
          if (isSettled) return;
          inFlight -= 1;
          const isTls = error instanceof TlsError;
          if (!isBrokerUnavailable(error) && !hasCode(error, "THROTTLING_QUOTA_EXCEEDED") && !isTls)
            return settle(() => reject(error));
          if (failure === undefined || isTls === prefersTlsError || isTls === failure instanceof TlsError)
            failure = error;
          if (isAccessError(error)) deniedBy.add(address);
          if (addresses.every((other) => deniedBy.has(other))) return settle(() => reject(error));
          onUnresponsive(address);
          moveOn();
        },
      );
    };
    const stopListening = onAbort(signal, abort);
    if (signal.aborted) return abort();
    sendNext();
  });
}
