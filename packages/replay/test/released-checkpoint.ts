// Turns a checkpoint into what an older release writes or reads.

import { Hash } from "../src/hash.ts";
import type { MemoryFiles } from "./memory-files.ts";

/** Removes the fields that version 0.3 did not write from the only checkpoint. */
export function downgradeCheckpoint(ports: MemoryFiles): void {
  removeFields(ports, ["specId", "eras", "history", "warnings", "withheld", "resolvedAtMs"]);
  removeFields(ports, ["selection", "targetLabel", "savedAtMs", "unsent", "rejected"]);
}

/** Removes the fields about omitted records from the only checkpoint, since no release reads them. */
export function hideReduction(ports: MemoryFiles): void {
  removeFields(ports, ["reducedFrom", "origins"]);
}

function removeFields({ files }: MemoryFiles, fields: readonly string[]): void {
  const [, file] = [...files].find(([path]) => path.endsWith("/checkpoint"))!;
  const [, header, ...chunks] = file.bytes.toString("latin1").split("\n");
  const old = JSON.stringify(JSON.parse(header!), (key, value) => (fields.includes(key) ? undefined : value));
  file.bytes = Buffer.from([new Hash().text(old).value, old, ...chunks].join("\n"), "latin1");
}
