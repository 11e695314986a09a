// Decides which server exits, failed starts and error log lines the injected faults explain.

import { CorruptionError } from "@varve/model";
import { DiskError } from "@varve/runtime";
import type { LogLine, World } from "@varve/sim";
import type { CorruptionInjector } from "./faults/corruption.ts";

/** I/O issued during the faults may fail this much later on a stalled or slow disk. */
const lateMsMax = 5_000;

export class ExpectedFailures {
  readonly #world: World;
  readonly #corruption: CorruptionInjector;
  readonly #faultsUntilMs: number;
  readonly #isGuaranteed: (partition: string) => boolean;

  /** @param isGuaranteed whether the partition with this key must still hold all committed records. */
  constructor(
    world: World,
    corruption: CorruptionInjector,
    faultsUntilMs: number,
    isGuaranteed: (partition: string) => boolean,
  ) {
    this.#world = world;
    this.#corruption = corruption;
    this.#faultsUntilMs = faultsUntilMs;
    this.#isGuaranteed = isGuaranteed;
  }

  /**
   * Whether an injected disk fault explains this exit. A running server must wait out a full disk
   * or a descriptor shortage, unless a metadata write fails (docs/formats/metadata.md, "Writing").
   */
  mayFail(error: unknown, when: "start" | "serving" | "stop"): boolean {
    if (this.#world.nowMs > this.#faultsUntilMs + lateMsMax) return false;
    const { counts } = this.#world.trace;
    if (error instanceof CorruptionError) return this.#corruption.any;
    if (!(error instanceof DiskError)) return false;
    if (error.kind === "io") return counts.has("disk.fault.sync-failed");
    if (when === "serving" && !error.path.startsWith("controller/")) return false;
    return (
      (error.kind === "no-space" && counts.has("disk.fault.full")) ||
      (error.kind === "too-many-files" && counts.has("disk.fault.too-many-files"))
    );
  }

  /** Whether an injected fault explains this error-level log line. */
  mayLogError({ message, fields }: LogLine): boolean {
    const { counts } = this.#world.trace;
    if (message.startsWith("truncating committed records")) return !this.#isGuaranteed(String(fields.partition));
    if (message.startsWith("the disk failed")) return counts.has("disk.fault.sync-failed");
    // On a nearly full disk, the server rejects the write before the disk can.
    if (message.startsWith("failed to update a topic's logs"))
      return counts.has("fault.disk-full") || counts.has("disk.fault.too-many-files");
    if (message.startsWith("the local metadata log is corrupt")) return counts.has("store.fault.spoilt");
    if (/^(a remote segment is|remote segments are) missing/.test(message) && counts.has("objects.fault.at-rest"))
      return true;
    return this.#corruption.any;
  }
}
