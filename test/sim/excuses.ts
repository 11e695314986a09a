// What a server may do wrong, given what was done to it: end, refuse to start, complain.

import { CorruptionError } from "@varve/model";
import { DiskError } from "@varve/runtime";
import type { LogLine, World } from "@varve/sim";
import type { Rot } from "./faults/rot.ts";

/** What the disk was asked while faults lasted may fail so much later: behind a stall, on a disk that was slowed. */
const lateMsMax = 5_000;

export class Excuses {
  readonly #world: World;
  readonly #rot: Rot;
  readonly #faultsUntilMs: number;
  readonly #isPromised: (partition: string) => boolean;

  /** @param isPromised whether nothing of a partition, by its key, may have been lost. */
  constructor(world: World, rot: Rot, faultsUntilMs: number, isPromised: (partition: string) => boolean) {
    this.#world = world;
    this.#rot = rot;
    this.#faultsUntilMs = faultsUntilMs;
    this.#isPromised = isPromised;
  }

  /**
   * Whether a process may end so: for what was done to the disk on purpose. A server that has started waits until there is room again on the
   * disk, or a file that it may open; but for its metadata, of which a failed write is the end (docs/formats/metadata.md, "Writing").
   */
  mayFail(error: unknown, when: "start" | "serving" | "stop"): boolean {
    if (this.#world.nowMs > this.#faultsUntilMs + lateMsMax) return false;
    const { counts } = this.#world.trace;
    if (error instanceof CorruptionError) return this.#rot.any;
    if (!(error instanceof DiskError)) return false;
    if (error.kind === "io") return counts.has("disk.fault.sync-failed");
    if (when === "serving" && !error.path.startsWith("controller/")) return false;
    return (
      (error.kind === "no-space" && counts.has("disk.fault.full")) ||
      (error.kind === "too-many-files" && counts.has("disk.fault.too-many-files"))
    );
  }

  /** Whether a server has a reason for such an error line. */
  mayComplain({ message, fields }: LogLine): boolean {
    const { counts } = this.#world.trace;
    if (message.startsWith("truncating committed records")) return !this.#isPromised(String(fields.partition));
    if (message.startsWith("the disk failed")) return counts.has("disk.fault.sync-failed");
    // On a disk that is nearly full the server refuses it before the disk does.
    if (message.startsWith("failed to update a topic's logs"))
      return counts.has("fault.disk-full") || counts.has("disk.fault.too-many-files");
    if (message.startsWith("the local metadata log is corrupt")) return counts.has("store.fault.spoilt");
    return this.#rot.any;
  }
}
