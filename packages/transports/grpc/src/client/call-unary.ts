// Client side of a unary call: sends one message, half-closes and awaits the response.

import { ClusterError, type ErrorCode } from "@varve/model";
import { type Clock, type MessageConnection, type OutgoingMessage, retain } from "@varve/runtime";
import { requestOf } from "../operations/bulk.ts";
import type { CallOperation } from "../operations/table.ts";
import { fromStatus } from "../wire/status.ts";

export interface UnaryCalls {
  readonly connection: MessageConnection;
  readonly clock: Clock;
  readonly timeoutMs: number;
  /** The error code for a call that times out. */
  readonly timeoutCode: ErrorCode;
  /** Whether the response may arrive in a pooled buffer, whose reference the caller then holds. */
  readonly leasesResponse?: boolean;
}

/** Returns a function that sends an operation as a unary call. It rejects as `callUnary` does. */
export function operationCaller(calls: UnaryCalls): CallOperation {
  return async (operation, args, signal) => {
    const timeoutMs = calls.timeoutMs + (operation.waitMs?.(...args) ?? 0);
    const leasesResponse = operation.bulk?.in === "response";
    return operation.decodeResult(
      await callUnary({ ...calls, timeoutMs, leasesResponse }, operation.path, requestOf(operation, args), signal),
    );
  };
}

/**
 * Makes one unary call. Rejects with the signal's reason on abort.
 * @throws {ClusterError} the server's error, or the transport failure as mapped by `fromStatus`.
 */
export function callUnary(
  calls: UnaryCalls,
  method: string,
  request: OutgoingMessage,
  signal: AbortSignal,
): Promise<Uint8Array> {
  const { connection, clock, timeoutMs, timeoutCode } = calls;
  return new Promise((resolve, reject) => {
    if (signal.aborted) {
      reject(signal.reason);
      return;
    }
    let response: Uint8Array | undefined;
    /** Why the call was cancelled locally; more specific than the resulting status. */
    let cause: unknown;
    const abort = () => {
      cause ??= signal.reason;
      stream.cancel();
    };
    const timer = clock.setTimer(timeoutMs, () => {
      cause ??= new ClusterError(timeoutCode, `${connection.address}: no response to ${method} within ${timeoutMs} ms`);
      stream.cancel();
    });
    const stream = connection.open(method, {
      borrowsMessages: calls.leasesResponse,
      message: (bytes) => {
        retain(bytes);
        response = bytes;
      },
      room: () => {},
      ended: () => {},
      closed: (status) => {
        timer.cancel();
        signal.removeEventListener("abort", abort);
        if (cause !== undefined) reject(cause);
        else if (status.status === "OK" && response !== undefined) resolve(response);
        else reject(fromStatus(status, connection.address));
      },
    });
    signal.addEventListener("abort", abort, { once: true });
    stream.write(request);
    stream.end();
  });
}
