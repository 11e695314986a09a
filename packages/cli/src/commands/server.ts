// `varve server`: runs a node in this process. The first signal shuts it down gracefully; a second
// one exits immediately.

import process from "node:process";
import { DataDirectoryError } from "@varve/log";
import { CorruptionError, type ServerConfig } from "@varve/model";
import { DiskError } from "@varve/runtime";
import { ConfigError, type ExitReason, exitCodes, loadServerConfig } from "@varve/server";
import { type Invocation, UsageError } from "../definition/command.ts";
import type { formatFlags, serverFlags } from "../definition/flag-tables.ts";
import { variableOf } from "../definition/flags.ts";
import { serverSettingFlags } from "../definition/server-flags.ts";
import { parsePath } from "../parsing/paths.ts";

/** The command also has a flag for each server setting. */
type Flags = typeof formatFlags & typeof serverFlags;

const prettyVariable = variableOf("server", "pretty");

export async function run(invocation: Invocation<Flags>): Promise<number> {
  const { flags, output, say, signal } = invocation;
  let config: ServerConfig;
  try {
    config = await loadConfig(invocation);
  } catch (error) {
    if (error instanceof UsageError) return reportInvalidConfig(error.problems, say);
    throw error;
  }
  const { startNodeServer } = await import("@varve/server/node");
  try {
    const server = await startNodeServer({ config, pretty: flags.pretty || process.stderr.isTTY === true }, signal);
    const { address, addresses, kafkaAddresses, httpAddress, gatewayAddress, clusterId } = server;
    if (flags.format === "json")
      output.json({ address, kafkaAddress: kafkaAddresses[0], httpAddress, gatewayAddress, clusterId, nodeId: config["node.id"] });
    else {
      // A controller-only node has no client listener.
      const what = addresses.length === 0 ? "controls the cluster" : `listens on ${addresses.join(", ")}`;
      const kafka = kafkaAddresses.length === 0 ? "" : `, Kafka on ${kafkaAddresses.join(", ")}`;
      const scheme = config["tls.cert.file"] === "" ? "http" : "https";
      const gateway = gatewayAddress === undefined ? "" : `, HTTP API and console on ${scheme}://${gatewayAddress}`;
      output.print(
        `varve ${what}${kafka}${gateway}${httpAddress === undefined ? "" : `, health and metrics on ${scheme}://${httpAddress}`}`,
      );
    }
    await output.flush();
    await aborted(signal);
    await server.stop();
    return exitCodes.ok.code;
  } catch (error) {
    if (signal.aborted) return exitCodes.interrupted.code;
    const reason = reasonOf(error);
    if (reason === undefined) throw error;
    say(
      `varve: ${error instanceof Error ? error.message : String(error)}\n       ${exitCodes[reason].about} (exit code ${exitCodes[reason].code})`,
    );
    return exitCodes[reason].code;
  }
}

/** The settings given as flags, by setting key. */
function settingsOf(flags: Readonly<Record<string, unknown>>): ReadonlyMap<string, string> {
  const texts = new Map<string, string>();
  for (const [name, { setting }] of Object.entries(serverSettingFlags))
    if (flags[name] !== undefined) texts.set(setting, String(flags[name]));
  return texts;
}

/** The config loader rejects variables that are not settings. */
function withoutPrettyVariable(environment: ReadonlyMap<string, string>): ReadonlyMap<string, string> {
  return new Map([...environment].filter(([name]) => name !== prettyVariable));
}

function reportInvalidConfig(problems: readonly string[], say: (line: string) => void): number {
  for (const problem of problems) say(`varve: ${problem}`);
  say(`       ${exitCodes.config.about} (exit code ${exitCodes.config.code})`);
  return exitCodes.config.code;
}

/** @throws {UsageError} */
async function loadConfig(invocation: Invocation<Flags>): Promise<ServerConfig> {
  const { flags, environment } = invocation;
  const name = flags.config;
  const file =
    name === undefined ? {} : { file: { name, values: await (await import("../parsing/settings-file.ts")).readSettingsFile(name) } };
  const loaded = loadServerConfig({ ...file, environment: withoutPrettyVariable(environment), flags: settingsOf(flags) });
  if (loaded.kind === "problems") throw new UsageError(loaded.problems);
  const { config, sourceOf } = loaded;
  return { ...config, "data.dir": parsePath(`${sourceOf.get("data.dir")}: data.dir`, config["data.dir"], invocation) };
}

function reasonOf(error: unknown): ExitReason | undefined {
  if (error instanceof ConfigError) return "config";
  if (error instanceof DataDirectoryError) return "dataDirectory";
  if (error instanceof DiskError && error.kind === "no-space") return "diskFull";
  if (error instanceof DiskError) return isDirectoryProblem(error) ? "dataDirectory" : "diskFailed";
  if (error instanceof CorruptionError) return "corrupt";
  if (error instanceof Error && isAddressProblem(error)) return "unreachable";
  return undefined;
}

/** Tells an unusable data directory, which needs an operator, from a possibly transient I/O error. */
function isDirectoryProblem({ kind, message, cause }: DiskError): boolean {
  if (kind !== "io" && kind !== "unreadable") return true;
  const code = cause instanceof Error && "code" in cause ? String(cause.code) : "";
  return /^(?:EACCES|EPERM|EROFS)$/.test(code) || /: cannot (?:make|open|lock) the data directory/.test(message);
}

function isAddressProblem(error: Error): boolean {
  return /EADDRINUSE|EADDRNOTAVAIL|EACCES|ENOTFOUND|No address added/.test(`${"code" in error ? String(error.code) : ""} ${error.message}`);
}

function aborted(signal: AbortSignal): Promise<void> {
  if (signal.aborted) return Promise.resolve();
  return new Promise((resolve) => signal.addEventListener("abort", () => resolve(), { once: true }));
}
