// Gives a stopped node a backlog to copy, by running the CLI in another pod.

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { ControlPlane } from "./control-plane.ts";
import type { Release } from "./release.ts";

const lineBytes = 50_000;

/** @returns a function that writes `bytes` to `topic` while the named pod is down. */
export function backlogWriter(
  plane: ControlPlane,
  release: Release,
  topic: string,
  bytes: number,
): (stoppedPod: string) => Promise<void> {
  const file = join(plane.directory, `${topic}.txt`);
  writeFileSync(file, Buffer.alloc(bytes, `${"x".repeat(lineBytes - 1)}\n`));
  return async (stoppedPod) => {
    const [, running] = [...release.pods].find(([name]) => name !== stoppedPod)!;
    await running.exec("varve", "produce", topic, file);
  };
}
