// Parses the --route flag.

import { loadServerConfig } from "@varve/server";
import { UsageError } from "../../definition/command.ts";

/**
 * Parses --route, and checks the routes as a node would, so that a bad one is not saved for later starts.
 * @throws {UsageError}
 */
export function parseRoutes(text: string): readonly string[] {
  if (text === "none") return [];
  const loaded = loadServerConfig({ environment: new Map(), flags: new Map([["gateway.routes", text]]) });
  if (loaded.kind === "problems")
    throw new UsageError(loaded.problems.map((problem) => `--route: ${problem.replace(/^flag --\S+ /, "")}`));
  return text.split(",").map((route) => route.trim());
}
