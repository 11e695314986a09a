// Server side of the Login stream: runs one SASL exchange, and responds with a session token.

import { ClusterError } from "@varve/model";
import { securityMethods } from "@varve/proto";
import type { IncomingStream, StreamStatus, Timer } from "@varve/runtime";
import { type Gate, type Login, loginMessageBytesMax, loginMsMax, sessionTokenMs } from "@varve/security";
import { drainingStatus, type ServedContext, type ServedStream } from "../server-streams/served-stream.ts";
import { errorStatus, failedStatus, okStatus } from "../wire/status.ts";

const labels = { method: "login" } as const;
/** The largest login request: a SASL message, plus the mechanism's name and the field headers. */
const requestBytesMax = loginMessageBytesMax + 256;

export class LoginStream implements ServedStream {
  readonly #stream: IncomingStream;
  readonly #context: ServedContext;
  readonly #onClosed: (stream: ServedStream) => void;
  readonly #gate: Gate<unknown>;
  readonly #deadline: Timer;
  #login: Login<unknown> | undefined;
  #state: "open" | "verifying" | "finished" = "open";
  #isHalfClosed = false;

  constructor(
    stream: IncomingStream,
    context: ServedContext,
    onClosed: (stream: ServedStream) => void,
    gate: Gate<unknown>,
  ) {
    this.#stream = stream;
    this.#context = context;
    this.#onClosed = onClosed;
    this.#gate = gate;
    context.metrics.requests.add(1, labels);
    this.#deadline = context.clock.setTimer(loginMsMax, () => {
      this.#finish(failedStatus("REQUEST_TIMED_OUT", `the login took longer than ${loginMsMax} ms`));
    });
  }

  message(bytes: Uint8Array): void {
    if (this.#state === "verifying")
      this.#finish(failedStatus("ILLEGAL_SASL_STATE", "a login message arrived before the last response"));
    if (this.#state === "finished") return;
    this.#state = "verifying";
    this.#context.metrics.receivedBytes.add(bytes.length, labels);
    // Invariant errors stay unhandled on purpose, to end the process.
    void this.#step(bytes).catch((error: unknown) => this.#finish(errorStatus(error)));
  }

  /** Ignores backpressure, since a login has at most two small responses. */
  room(): void {}

  ended(): void {
    this.#isHalfClosed = true;
    if (this.#state === "open")
      this.#finish(failedStatus("ILLEGAL_SASL_STATE", "the stream ended before the login was complete"));
  }

  closed(): void {
    this.#state = "finished";
    this.#deadline.cancel();
    this.#onClosed(this);
  }

  drain(): void {
    this.#finish(drainingStatus);
  }

  /** Ignores the periodic check for idle streams, since the login deadline covers them. */
  sweep(): void {}

  async #step(bytes: Uint8Array): Promise<void> {
    if (bytes.length > requestBytesMax) {
      throw new ClusterError(
        "INVALID_REQUEST",
        `the login request has ${bytes.length} bytes, the limit is ${requestBytesMax}`,
      );
    }
    const { clock, metrics } = this.#context;
    const request = securityMethods.Login.request.decode(bytes);
    this.#login ??= this.#gate.login(request.mechanism);
    const { response: message, session } = await this.#login.step(request.message);
    if (this.#state === "finished") return;
    const leftMs = (session?.expiresMs ?? Number.POSITIVE_INFINITY) - clock.wallMs();
    const tokenLifetimeMs = Math.floor(Math.max(0, Math.min(sessionTokenMs, leftMs)));
    const response = securityMethods.Login.response.encode(
      session === undefined ? { message } : { message, sessionToken: session.token(), tokenLifetimeMs },
    );
    metrics.sentBytes.add(response.length, labels);
    this.#stream.write(response);
    this.#state = "open";
    if (session !== undefined) this.#finish(okStatus);
    else if (this.#isHalfClosed) this.ended();
  }

  #finish(status: StreamStatus): void {
    if (this.#state === "finished") return;
    this.#state = "finished";
    this.#deadline.cancel();
    this.#stream.finish(status);
  }
}
