// `varve server`: runs a node in this process, or supervises its brokers if it has several. The first
// signal shuts it down gracefully; a second one exits immediately.

import { existsSync, readdirSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import process from "node:process";
import type { BrokerReport } from "@varve/local-cluster";
import { DataDirectoryError, identityFile } from "@varve/log";
import {
  CorruptionError,
  enabledProtocols,
  extraBrokersDirectory,
  protocols,
  type ServerConfig,
  type ServerConfigKey,
} from "@varve/model";
import { DiskError } from "@varve/runtime";
import { processMemoryLimits, stateCapacity } from "@varve/runtime/node";
import {
  ConfigError,
  defaultDataDirVariable,
  type ExitReason,
  exitCodes,
  loadServerConfig,
  withMemoryDefaults,
} from "@varve/server";
import type { NodeServerOptions } from "@varve/server/node";
import { type Invocation, UsageError } from "../../definition/command.ts";
import type { formatFlags } from "../../definition/flag-tables.ts";
import { variableOf } from "../../definition/flags.ts";
import { packageVersion } from "../../package-version.ts";
import { parsePath } from "../../parsing/paths.ts";
import { plainCounted, printable } from "../../terminal/table.ts";
import type { serverFlags } from "./server-flags.ts";
import { serverSettingFlags } from "./server-flags.ts";

/** The flags of `varve server`, apart from those that stand for server settings. */
type Flags = typeof formatFlags & typeof serverFlags;

const flagVariables = ["pretty", "ready-url-file"].map((name) => variableOf("server", name));
/** The environment variable that is set for the broker processes which a node's supervisor starts. */
const supervisedVariable = "SUPERVISED_BY_VARVE";
const printedProblemsMax = 20;

export async function run(invocation: Invocation<Flags>): Promise<number> {
  const { environment, say, signal } = invocation;
  try {
    if (environment.has(supervisedVariable) && process.send !== undefined) return await runSupervised(invocation);
    const { config, isSet } = await loadConfig(invocation);
    const sizedFor = (brokerCount: number) =>
      withMemoryDefaults(config, isSet, stateCapacity(processMemoryLimits(brokerCount, config["memory.bytes"])));
    const hasExtraBrokers = holdsExtraBrokers(config["data.dir"]);
    if (config.brokers === "1" && !hasExtraBrokers) return await runBroker(invocation, sizedFor(1));
    const { brokerCountOf, runBrokers } = await import("@varve/local-cluster");
    const count = brokerCountOf(config);
    if (count === 1 && !hasExtraBrokers) return await runBroker(invocation, sizedFor(1));
    const program = {
      file: process.execPath,
      args: [...process.execArgv, process.argv[1]!, "server", "--format", "json"],
      environment: { ...(process.env as Record<string, string>), [supervisedVariable]: "true" },
    };
    const onServing = (reports: readonly BrokerReport[]) => announce(invocation, config, reports[0]!, reports);
    return await runBrokers(
      { config: sizedFor(count), count, program, pretty: isPretty(invocation), onServing },
      signal,
    );
  } catch (error) {
    if (error instanceof UsageError) return reportInvalidConfig(error.problems, say);
    if (signal.aborted) return exitCodes.interrupted.code;
    const reason = reasonOf(error);
    if (reason === undefined) throw error;
    say(
      `varve: ${error instanceof Error ? error.message : String(error)}\n       ${exitCodes[reason].about} (exit code ${exitCodes[reason].code})`,
    );
    return exitCodes[reason].code;
  }
}

/** Runs the node's only broker, or a controller. */
async function runBroker(invocation: Invocation<Flags>, config: ServerConfig): Promise<number> {
  const options = { config, pretty: isPretty(invocation) };
  return serve(options, invocation.signal, (report) => announce(invocation, config, report));
}

/** Runs one of a node's several brokers, with the settings that its supervisor sends. */
async function runSupervised(invocation: Invocation<Flags>): Promise<number> {
  const { output } = invocation;
  const { signal, ...options } = await (await import("@varve/local-cluster")).joinSupervisor(invocation.signal);
  try {
    return await serve(options, signal, (report) => {
      output.json(report);
      return output.flush();
    });
  } catch (error) {
    if (signal.aborted) return exitCodes.interrupted.code;
    throw error;
  }
}

async function serve(
  options: NodeServerOptions,
  signal: AbortSignal,
  onServing: (report: BrokerReport) => Promise<void>,
): Promise<number> {
  const { startNodeServer } = await import("@varve/server/node");
  const server = await startNodeServer({ ...options, version: packageVersion() }, signal);
  const { addresses, kafkaAddresses, httpAddress, gatewayAddress, protocolAddresses, clusterId } = server;
  const brokerId = options.config["node.id"];
  await onServing({ brokerId, addresses, kafkaAddresses, httpAddress, gatewayAddress, protocolAddresses, clusterId });
  await aborted(signal);
  await server.stop();
  return exitCodes.ok.code;
}

/**
 * Prints the node's addresses, and writes `--ready-url-file`.
 * @param all the brokers of a supervised node.
 */
async function announce(
  { flags, output, say }: Invocation<Flags>,
  config: ServerConfig,
  first: BrokerReport,
  all?: readonly BrokerReport[],
): Promise<void> {
  const { httpAddress, gatewayAddress, protocolAddresses, clusterId } = first;
  const scheme = config["tls.cert.file"] === "" ? "http" : "https";
  const enabled = enabledProtocols(config);
  if (flags["ready-url-file"] !== undefined && httpAddress !== undefined)
    await writeFile(flags["ready-url-file"], `${scheme}://${connectable(httpAddress)}/readyz\n`).catch((error: Error) =>
      say(`varve: warning: cannot write --ready-url-file: ${error.message}`),
    );
  const addresses = (all ?? [first]).flatMap((report) => report.addresses);
  const kafkaAddresses = (all ?? [first]).flatMap((report) => report.kafkaAddresses);
  if (flags.format === "json")
    output.json({
      address: addresses[0] ?? "",
      kafkaAddress: kafkaAddresses[0],
      httpAddress,
      gatewayAddress,
      ...(enabled.length > 0 && { protocolAddresses }),
      clusterId,
      nodeId: config["node.id"],
      brokers: all?.map((one) => ({
        id: one.brokerId,
        address: one.addresses[0],
        kafkaAddress: one.kafkaAddresses[0],
      })),
    });
  else {
    // A controller-only node has no client listener.
    const what = addresses.length === 0 ? "controls the cluster" : `listens on ${addresses.join(", ")}`;
    const kafka = kafkaAddresses.length === 0 ? "" : `, Kafka on ${kafkaAddresses.join(", ")}`;
    const others = enabled.map((name) => `, ${protocols[name].title} on ${protocolAddresses[name]}`).join("");
    const gateway = gatewayAddress === undefined ? "" : `, HTTP API and console on ${scheme}://${gatewayAddress}`;
    output.print(
      `varve ${what}${kafka}${others}${gateway}${httpAddress === undefined ? "" : `, health and metrics on ${scheme}://${httpAddress}`}`,
    );
  }
  await output.flush();
}

function isPretty({ flags }: Invocation<Flags>): boolean {
  return flags.pretty || process.stderr.isTTY === true;
}

/**
 * Whether the data directory still has subdirectories of extra brokers from an earlier start. Those brokers must
 * run, to hand over their partitions.
 */
function holdsExtraBrokers(dataDir: string): boolean {
  const directory = join(dataDir, extraBrokersDirectory);
  return existsSync(directory) && readdirSync(directory).some((name) => /^\d/.test(name));
}

/** Replaces a listener address's wildcard host by loopback, so that a client can connect to it. */
function connectable(address: string): string {
  return address.replace(/^0\.0\.0\.0:/, "127.0.0.1:").replace(/^\[::\]:/, "[::1]:");
}

/** Collects the server settings that were given as command-line flags, by setting key. */
function settingsOf(flags: Readonly<Record<string, unknown>>): ReadonlyMap<string, string> {
  const texts = new Map<string, string>();
  for (const [name, { setting }] of Object.entries(serverSettingFlags))
    if (flags[name] !== undefined) texts.set(setting, String(flags[name]));
  return texts;
}

/**
 * Removes the command's own flag variables from the environment, since the config loader rejects variables that
 * are not settings.
 */
function withoutFlagVariables(environment: ReadonlyMap<string, string>): ReadonlyMap<string, string> {
  return new Map([...environment].filter(([name]) => !flagVariables.includes(name)));
}

function reportInvalidConfig(problems: readonly string[], say: (line: string) => void): number {
  for (const problem of problems.slice(0, printedProblemsMax)) say(`varve: ${printable(problem)}`);
  if (problems.length > printedProblemsMax)
    say(`varve: and ${plainCounted(problems.length - printedProblemsMax, "more error")}`);
  say(`       ${exitCodes.config.about} (exit code ${exitCodes.config.code})`);
  return exitCodes.config.code;
}

/**
 * Loads the server's settings from flags, the environment and the config file.
 * @throws {UsageError}
 */
async function loadConfig(
  invocation: Invocation<Flags>,
): Promise<{ config: ServerConfig; isSet: (key: ServerConfigKey) => boolean }> {
  const { flags, environment, say } = invocation;
  const name = flags.config;
  const file =
    name === undefined
      ? {}
      : { file: { name, values: await (await import("../../parsing/settings-file.ts")).readSettingsFile(name) } };
  const loaded = loadServerConfig({
    ...file,
    environment: withoutFlagVariables(environment),
    flags: settingsOf(flags),
  });
  if (loaded.kind === "problems") throw new UsageError(loaded.problems);
  const { config, sourceOf, warnings } = loaded;
  for (const warning of warnings) say(`varve: warning: ${warning}`);
  const isSet = (key: ServerConfigKey) => sourceOf.has(key);
  const source = sourceOf.get("data.dir");
  const dataDir = parsePath(`${source}: data.dir`, config["data.dir"], invocation);
  // Earlier images ignored the file's data.dir. A node that ran on one must not start empty.
  const imageDir = environment.get(defaultDataDirVariable);
  if (
    !imageDir ||
    name === undefined ||
    source !== name ||
    resolve(imageDir) === resolve(dataDir) ||
    !existsSync(join(imageDir, identityFile))
  )
    return { config: { ...config, "data.dir": dataDir }, isSet };
  say(
    `varve: warning: data.dir in ${name} is ignored, because ${imageDir} already holds a node's data; move that to ${dataDir}`,
  );
  return { config: { ...config, "data.dir": imageDir }, isSet };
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

/**
 * Whether a disk error means an unusable data directory, which needs an operator, rather than a possibly transient
 * I/O error.
 */
function isDirectoryProblem({ kind, isOfDirectory, cause }: DiskError): boolean {
  if (isOfDirectory || (kind !== "io" && kind !== "unreadable")) return true;
  const code = cause instanceof Error && "code" in cause ? String(cause.code) : "";
  return /^(?:EACCES|EPERM|EROFS)$/.test(code);
}

function isAddressProblem(error: Error): boolean {
  return /EADDRINUSE|EADDRNOTAVAIL|EACCES|ENOTFOUND|No address added/.test(
    `${"code" in error ? String(error.code) : ""} ${error.message}`,
  );
}

function aborted(signal: AbortSignal): Promise<void> {
  if (signal.aborted) return Promise.resolve();
  return new Promise((done) => signal.addEventListener("abort", () => done(), { once: true }));
}
