// The standard gRPC health service: Check and Watch.

import { healthMethods, servingStatus } from "@varve/proto";
import type { IncomingStream, StreamStatus, Timer } from "@varve/runtime";
import type { Gate } from "@varve/security";
import { unaryCallMsMax } from "../limits.ts";
import type { UnaryHandler } from "../server-streams/serve-unary.ts";
import { drainingMessage, type ServedContext, type ServedStream } from "../server-streams/served-stream.ts";
import { failedStatus, toClusterError } from "../wire/status.ts";

type LoginDeadline = Pick<Gate<unknown>, "suspendDeadline">;

/** Known service names; "" is the whole server. */
const services: ReadonlySet<string> = new Set([
  "",
  "varve.v1.Data",
  "varve.v1.Records",
  "varve.v1.Admin",
  "varve.v1.Groups",
  "varve.v1.Transactions",
  "varve.v1.Queues",
  "varve.v1.Jobs",
  "varve.v1.Keys",
  "varve.v1.Schedules",
  "varve.v1.Connections",
  "varve.v1.Exchanges",
  "varve.v1.Schemas",
  "varve.v1.Security",
]);

/** The serving status, set by the process. It starts as not serving. */
export class Health {
  readonly #watchers = new Set<() => void>();
  #isServing = false;

  get isServing(): boolean {
    return this.#isServing;
  }

  set(isServing: boolean): void {
    if (this.#isServing === isServing) return;
    this.#isServing = isServing;
    for (const watcher of [...this.#watchers]) watcher();
  }

  /**
   * Calls `watcher` whenever the serving status changes.
   * @returns a function that unsubscribes.
   */
  watch(watcher: () => void): () => void {
    this.#watchers.add(watcher);
    return () => this.#watchers.delete(watcher);
  }
}

function statusOf(health: Health): 1 | 2 {
  return health.isServing ? servingStatus.SERVING : servingStatus.NOT_SERVING;
}

/** Handles Check. An unknown service gets NOT_FOUND, as the health protocol requires. */
export function checkHealth(health: Health): UnaryHandler {
  return (request) => {
    const { service } = healthMethods.Check.request.decode(request);
    if (!services.has(service))
      return { status: "NOT_FOUND", message: `unknown service ${JSON.stringify(service.slice(0, 100))}` };
    return healthMethods.Check.response.encode({ status: statusOf(health) });
  };
}

/** Handles Watch: sends the current status, then every change. From its request on, the connection need not log in. */
export class HealthWatch implements ServedStream {
  readonly #stream: IncomingStream;
  readonly #context: ServedContext;
  readonly #onClosed: (stream: ServedStream) => void;
  readonly #health: Health;
  readonly #gate: LoginDeadline;
  readonly #requestDeadline: Timer;
  /** The functions that undo what the watch request has started. */
  readonly #stops: (() => void)[] = [];
  #state: "open" | "watching" | "finished" = "open";

  constructor(
    stream: IncomingStream,
    context: ServedContext,
    onClosed: (stream: ServedStream) => void,
    health: Health,
    gate: LoginDeadline,
  ) {
    this.#stream = stream;
    this.#context = context;
    this.#onClosed = onClosed;
    this.#health = health;
    this.#gate = gate;
    this.#requestDeadline = context.clock.setTimer(unaryCallMsMax, () =>
      this.#finish(failedStatus("REQUEST_TIMED_OUT", `no request within ${unaryCallMsMax} ms`)),
    );
  }

  message(bytes: Uint8Array): void {
    if (this.#state !== "open") return;
    try {
      const { service } = healthMethods.Watch.request.decode(bytes);
      this.#state = "watching";
      this.#requestDeadline.cancel();
      this.#stops.push(this.#gate.suspendDeadline());
      if (services.has(service)) this.#stops.push(this.#health.watch(() => this.#send(statusOf(this.#health))));
      this.#send(services.has(service) ? statusOf(this.#health) : servingStatus.SERVICE_UNKNOWN);
    } catch (error) {
      const { code, message } = toClusterError(error);
      this.#finish(failedStatus(code, message));
    }
  }

  /** Ignores backpressure, since health updates are rare and small. */
  room(): void {}

  /** Handles the client's half-close, which after the request does not end a server-streaming call. */
  ended(): void {
    if (this.#state === "open") this.#finish(failedStatus("INVALID_REQUEST", "the call ended without a request"));
  }

  closed(): void {
    this.#end();
    this.#onClosed(this);
  }

  drain(): void {
    this.#finish({ status: "UNAVAILABLE", message: drainingMessage });
  }

  /** Ignores the periodic check for idle streams, since a health watch has no idle timeout. */
  sweep(): void {}

  #finish(status: StreamStatus): void {
    if (this.#state === "finished") return;
    this.#end();
    this.#stream.finish(status);
  }

  #end(): void {
    this.#state = "finished";
    this.#requestDeadline.cancel();
    for (const stop of this.#stops.splice(0)) stop();
  }

  #send(status: 1 | 2 | 3): void {
    if (this.#state === "finished") return;
    const message = healthMethods.Watch.response.encode({ status });
    this.#context.metrics.sentBytes.add(message.length, { method: "health" });
    this.#stream.write(message);
  }
}
