// Ends the application when a worker fails for good. An unhandled rejection would not do, since an error tracker's
// listener keeps the process alive.

import { setTimeout as sleep } from "node:timers/promises";
import { Logger } from "@nestjs/common";
import { HttpAdapterHost, type ModuleRef, NestApplicationContext, type NestContainer } from "@nestjs/core";
import { errorText } from "@varve/runtime";

/** How long a failed application may take to close, before its process exits regardless. */
const closeMs = 30_000;
/**
 * How much of that the HTTP server may take. A WebSocket or an endless response holds it open for good, and
 * the hooks that flush the client come after it.
 */
const serverCloseMs = 5_000;

/** Runs the application's shutdown hooks. Nest gives a provider no way to reach the application itself. */
class ClosingContext extends NestApplicationContext {
  protected override async prepareClose(): Promise<void> {
    await this.get(HttpAdapterHost).httpAdapter?.beforeClose?.();
  }

  protected override async dispose(): Promise<void> {
    await Promise.race([this.get(HttpAdapterHost).httpAdapter?.close(), sleep(serverCloseMs)]);
  }
}

export class WorkerFailures {
  /** Describes the first worker that has failed for good. */
  first: string | undefined;
  readonly #container: NestContainer;

  constructor(moduleRef: ModuleRef) {
    this.#container = (moduleRef as unknown as { container: NestContainer }).container;
  }

  /**
   * Closes the application, and exits with code 1.
   * @throws `error` instead within Nest's testing module, whose process belongs to the test runner.
   */
  async report(name: string, error: unknown): Promise<void> {
    const isFirst = this.first === undefined;
    this.first ??= `${name} has failed: ${errorText(error)}`;
    if ([...this.#container.getModules().values()].some((module) => module.name === "RootTestModule")) throw error;
    const log = new Logger("Varve");
    log.error(error);
    if (!isFirst) return;
    log.error(`closing the application, because ${this.first}`);
    const timer = setTimeout(() => process.exit(1), closeMs);
    await new ClosingContext(this.#container).close().catch((hookError: unknown) => log.error(hookError));
    clearTimeout(timer);
    process.exit(1);
  }
}
