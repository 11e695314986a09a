// Chooses between the native data path, which maps files and uses sendfile, and the portable one.

import type { Logger } from "../logger.ts";
import { loadSystemCalls, missingSystemCalls, type SystemCalls } from "./unsupported/system-calls.ts";

export class DataPath {
  readonly #logger: Pick<Logger, "warn">;
  readonly #load: () => SystemCalls;
  #calls: SystemCalls | undefined;
  #portableReason: string | undefined;

  /**
   * Chooses between native I/O, with mapped files and sendfile, and portable I/O.
   * @param choice with `auto`, the system calls load on first use.
   * @throws if `choice` is `native` and a system call is missing or forbidden.
   */
  constructor(
    choice: "auto" | "native" | "portable",
    logger: Pick<Logger, "warn">,
    load: () => SystemCalls = loadSystemCalls,
  ) {
    this.#logger = logger;
    this.#load = load;
    if (choice === "native") this.#calls = load();
    else this.#portableReason = choice === "portable" ? "data.path is portable" : missingSystemCalls();
  }

  get name(): "native" | "portable" {
    return this.#portableReason === undefined ? "native" : "portable";
  }

  get portableReason(): string | undefined {
    return this.#portableReason;
  }

  /**
   * Runs `work` with the native system calls. If it throws, portable I/O is used from then on.
   * @returns undefined if portable I/O is in use.
   */
  attempt<Value>(work: (calls: SystemCalls) => Value): Value | undefined {
    if (this.#portableReason !== undefined) return undefined;
    try {
      this.#calls ??= this.#load();
      return work(this.#calls);
    } catch (error) {
      this.fallBack(error as Error);
      return undefined;
    }
  }

  fallBack({ message: reason }: Error): void {
    if (this.#portableReason !== undefined) return;
    this.#portableReason = reason;
    this.#logger.warn("switching to the portable data path", { reason });
  }
}
