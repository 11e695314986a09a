// Generates cluster ids.

import { uuidToText } from "@varve/model";
import { nodeEntropy } from "@varve/runtime/node";

/** Generates a cluster id: a 22-character UUID without a leading dash, which would look like a flag. */
export function generateClusterId(): string {
  const entropy = nodeEntropy();
  for (;;) {
    const id = uuidToText(entropy.bytes(16));
    if (!id.startsWith("-")) return id;
  }
}
