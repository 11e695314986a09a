// Opens the object store that a backup command names. It takes the settings of tiered storage, from its own flag.

import { Repository } from "@varve/backup";
import { defaults, type Property, parseValue, type ServerConfig, serverConfigTable } from "@varve/model";
import { keepSlabs, nodeClock, nodeCompression, nodeEntropy, nodeMetrics } from "@varve/runtime/node";
import { ConfigError, objectStoreProblems } from "@varve/server";
import { loadObjectStore } from "@varve/server/node";
import { type CommandPorts, UsageError } from "../../definition/command.ts";
import { parseTopicSettings } from "../../parsing/topic-settings.ts";
import type { TransferReport } from "./reporting.ts";

interface StoreContext {
  readonly flags: { readonly store: readonly string[] };
  readonly environment: ReadonlyMap<string, string>;
  readonly ports?: CommandPorts | undefined;
}

/**
 * How many bytes of free buffers a backup command keeps for reuse: as much as its concurrent copies use. With
 * less, half of its CPU time goes to garbage collection.
 */
const unusedSlabBytesMax = 100_663_296;
const prefix = "remote.storage.";
const keys = Object.keys(serverConfigTable)
  .filter((key) => key.startsWith(prefix) && key !== "remote.storage.url")
  .map((key) => key.slice(prefix.length));

/**
 * Opens the backup store at `url`.
 * @param flag the flag that gave the URL, for error messages.
 * @throws {UsageError}
 */
export async function openRepository(
  flag: string,
  url: string | undefined,
  { flags, environment, ports }: StoreContext,
  { onStoreWait }: TransferReport,
): Promise<Repository> {
  if (!url) throw new UsageError([`${flag} is required: s3://bucket/prefix, or file:///directory`]);
  const values: Record<string, unknown> = { ...defaults(serverConfigTable), "data.dir": "", "remote.storage.url": url };
  const problems: string[] = [];
  for (const [key, text] of Object.entries(parseTopicSettings("--store", flags.store, "region=eu-west-1"))) {
    const property = keys.includes(key) && (serverConfigTable as Record<string, Property>)[prefix + key];
    const parsed = property
      ? parseValue(prefix + key, property, text)
      : { problem: `--store takes ${keys.join(", ")}` };
    if ("problem" in parsed) problems.push(parsed.problem);
    else values[prefix + key] = parsed.value;
  }
  const config = values as ServerConfig;
  const usageError = (all: readonly string[]) =>
    new UsageError(all.map((problem) => problem.replaceAll(`${prefix}url`, flag).replaceAll(prefix, "--store ")));
  problems.push(...objectStoreProblems(config));
  if (problems.length > 0) throw usageError(problems);
  if (ports !== undefined) return new Repository({ ...ports.client, objectStore: ports.objectStore }, onStoreWait);
  const objectStore = await loadObjectStore(config, Object.fromEntries(environment)).catch((error: unknown) => {
    throw error instanceof ConfigError ? usageError([error.message]) : error;
  });
  keepSlabs(unusedSlabBytesMax);
  const nodePorts = { clock: nodeClock, entropy: nodeEntropy(), compression: nodeCompression, metrics: nodeMetrics() };
  return new Repository({ ...nodePorts, objectStore }, onStoreWait);
}
