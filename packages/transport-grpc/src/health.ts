// The standard gRPC health service: Check and Watch.

import { healthMethods, servingStatus } from "@varve/proto";
import type { IncomingStream } from "@varve/runtime";
import type { UnaryHandler } from "./serve-unary.ts";
import { drainingMessage, type ServedContext, type ServedStream } from "./served-stream.ts";
import { failedStatus, toClusterError } from "./status.ts";

/** Known service names; "" is the whole server. */
const services: ReadonlySet<string> = new Set([
  "",
  "varve.v1.Data",
  "varve.v1.Records",
  "varve.v1.Admin",
  "varve.v1.Groups",
  "varve.v1.Transactions",
  "varve.v1.Queues",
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

  /** @returns a function that unsubscribes. */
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
    if (!services.has(service)) return { status: "NOT_FOUND", message: `unknown service ${JSON.stringify(service.slice(0, 100))}` };
    return healthMethods.Check.response.encode({ status: statusOf(health) });
  };
}

/** Handles Watch: sends the current status, then every change. */
export class HealthWatch implements ServedStream {
  readonly #stream: IncomingStream;
  readonly #context: ServedContext;
  readonly #onClosed: (stream: ServedStream) => void;
  readonly #health: Health;
  #stop: (() => void) | undefined;
  #state: "open" | "finished" = "open";

  constructor(stream: IncomingStream, context: ServedContext, onClosed: (stream: ServedStream) => void, health: Health) {
    this.#stream = stream;
    this.#context = context;
    this.#onClosed = onClosed;
    this.#health = health;
  }

  message(bytes: Uint8Array): void {
    if (this.#state === "finished" || this.#stop !== undefined) return;
    try {
      const { service } = healthMethods.Watch.request.decode(bytes);
      this.#stop = services.has(service) ? this.#health.watch(() => this.#send(statusOf(this.#health))) : () => {};
      this.#send(services.has(service) ? statusOf(this.#health) : servingStatus.SERVICE_UNKNOWN);
    } catch (error) {
      const { code, message } = toClusterError(error);
      this.#state = "finished";
      this.#stream.finish(failedStatus(code, message));
    }
  }

  /** Updates are rare and small, so backpressure is ignored. */
  room(): void {}

  /** The client's half-close does not end a server-streaming call. */
  ended(): void {}

  closed(): void {
    this.#state = "finished";
    this.#stop?.();
    this.#onClosed(this);
  }

  drain(): void {
    if (this.#state === "finished") return;
    this.#state = "finished";
    this.#stop?.();
    this.#stream.finish({ status: "UNAVAILABLE", message: drainingMessage });
  }

  /** A watch has no idle timeout. */
  sweep(): void {}

  #send(status: 1 | 2 | 3): void {
    if (this.#state === "finished") return;
    const message = healthMethods.Watch.response.encode({ status });
    this.#context.metrics.sentBytes.add(message.length, { method: "health" });
    this.#stream.write(message);
  }
}
