// Client side of the Login stream: runs one SASL exchange and returns the broker's session token.

import { ClusterError, toFailure, toHex } from "@varve/model";
import { securityMethods } from "@varve/proto";
import type { Clock, Entropy, Hashing, MessageConnection, OutgoingStream } from "@varve/runtime";
import { type Credentials, type SaslClient, saslClient } from "@varve/security";
import { callerLoginMsMax } from "../limits.ts";
import { errorStatus, failedStatus, type LocalStatus } from "../wire/status.ts";

export interface LoginOptions {
  readonly clock: Clock;
  readonly entropy: Entropy;
  readonly hashing: Hashing;
  /** Returns the credentials for each login. What it throws becomes the cause of the failure. */
  readonly credentials: () => Credentials | Promise<Credentials>;
}

export interface SessionToken {
  /** The value of the `authorization` header. */
  readonly header: string;
  /** The monotonic time at which the token expires, which is never later than on the broker. */
  readonly expiresMs: number;
}

const nonceBytes = 24;

/**
 * Logs in at a broker. Resolves with the session token, or with the status that streams waiting for it should end
 * with. Never rejects.
 */
export function callLogin(
  connection: MessageConnection,
  options: LoginOptions,
  signal: AbortSignal,
): Promise<SessionToken | LocalStatus> {
  const { clock, entropy, hashing } = options;
  const { path, request, response } = securityMethods.Login;
  return new Promise((resolve) => {
    let stream: OutgoingStream | undefined;
    let sentMs = 0;
    let isSettled = false;
    const settle = (result: SessionToken | LocalStatus) => {
      if (isSettled) return;
      isSettled = true;
      deadline.cancel();
      signal.removeEventListener("abort", abort);
      if ("status" in result) stream?.cancel();
      else stream?.end();
      resolve(result);
    };
    const abort = () => settle({ status: "CANCELLED", message: "the connection was closed" });
    const deadline = clock.setTimer(callerLoginMsMax, () => {
      const what = stream === undefined ? "the token function did not return" : "the login did not complete";
      settle({ status: "UNAVAILABLE", message: `${what} within ${callerLoginMsMax} ms` });
    });
    if (signal.aborted) return abort();
    signal.addEventListener("abort", abort, { once: true });

    function send(mechanism: string, message: Uint8Array): void {
      sentMs = clock.monotonicMs();
      stream!.write(request.encode({ mechanism, message }));
    }

    /**
     * Handles one login response. A token counts only once the mechanism is complete, which for SCRAM
     * authenticates the broker.
     */
    async function onResponse(exchange: SaslClient, bytes: Uint8Array): Promise<void> {
      const { message, sessionToken, tokenLifetimeMs } = response.decode(bytes);
      const next = await exchange.next(message);
      if (!next.done && sessionToken === "") return send("", next.value);
      if (!next.done || !/^[!-~]+$/.test(sessionToken))
        throw new ClusterError("ILLEGAL_SASL_STATE", "the broker's login response is invalid");
      settle({ header: `Bearer ${sessionToken}`, expiresMs: sentMs + tokenLifetimeMs });
    }

    async function start(): Promise<void> {
      const credentials = await options.credentials();
      const nonce = toHex(entropy.bytes(nonceBytes));
      const exchange = saslClient(hashing, credentials, nonce);
      const first = await exchange.next();
      if (isSettled) return;
      // The status must not overtake a response that is still being verified.
      let handled = Promise.resolve();
      stream = connection.open(path, {
        message: (bytes) => {
          handled = handled
            .then(() => onResponse(exchange, bytes))
            .catch((error: unknown) => settle(errorStatus(error)));
        },
        room: () => {},
        ended: () => {},
        closed: (status) => void handled.then(() => settle(status)),
      });
      send(credentials.mechanism, first.value!);
    }

    start().catch((cause: unknown) => {
      settle({
        ...failedStatus("SASL_AUTHENTICATION_FAILED", `the token function failed: ${toFailure(cause).message}`),
        cause,
      });
    });
  });
}
