// Turns a checkpoint into one of version 0.3.

import { Hash } from "../src/hash.ts";
import type { MemoryFiles } from "./memory-files.ts";

/** Removes the fields that the release did not write from the only file, and corrects its checksum. */
export function downgradeCheckpoint({ files }: MemoryFiles): void {
  const [file] = files.values();
  const [, header, ...chunks] = file!.bytes.toString("latin1").split("\n");
  const old = JSON.stringify(JSON.parse(header!), (key, value) =>
    ["specId", "eras", "history", "warnings", "withheld", "resolvedAtMs"].includes(key) ? undefined : value,
  );
  file!.bytes = Buffer.from([new Hash().text(old).value, old, ...chunks].join("\n"), "latin1");
}
