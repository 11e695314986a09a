// Runs a node as several broker processes. See docs/decisions/0052-several-brokers.md.

import { once } from "node:events";
import process from "node:process";
import { brokerIdOf, type ServerConfig } from "@varve/model";
import { anySignal, type Logger } from "@varve/runtime";
import { LogOutput, nodeLogger } from "@varve/runtime/node";
import { ConfigError, exitCodes } from "@varve/server";
import { generateClusterId } from "../cluster-id.ts";
import type { Program } from "../supervisor/node-process.ts";
import { asClusterNode, brokerConfig, multiBrokerProblems, sharedListeners } from "./broker-configs.ts";
import { BrokerDirectories } from "./broker-directories.ts";
import { BrokerGroup, type Member } from "./broker-group.ts";
import { reserveSharedPorts } from "./port-sharing.ts";
import type { BrokerReport } from "./protocol.ts";

export interface RunBrokersOptions {
  readonly config: ServerConfig;
  /** The number of brokers to run, from `brokerCountOf`. */
  readonly count: number;
  /**
   * The program of each broker process. It calls `joinSupervisor`, runs the broker, and prints its `BrokerReport`
   * as a line of JSON.
   */
  readonly program: Program;
  /** Whether to write human-readable logs instead of JSON. */
  readonly pretty: boolean;
  readonly onServing: (reports: readonly BrokerReport[]) => Promise<void>;
}

/**
 * Runs a node as several broker processes until `signal` aborts, or a broker needs an operator, and then stops
 * them all.
 * @returns the node's exit code.
 * @throws {ConfigError}; {DiskError} for the data directory; {Error} if a gateway's address is in use.
 */
export async function runBrokers(options: RunBrokersOptions, signal: AbortSignal): Promise<number> {
  const { config, program, pretty } = options;
  const logger = nodeLogger({ level: config["log.level"], descriptor: 2, pretty });
  const directories = new BrokerDirectories(config["data.dir"]);
  const lock = await directories.lock();
  try {
    const members = await planMembers(options, directories, logger);
    const output = new LogOutput(2);
    process.once("exit", () => output.flush());
    const relay = (line: string) => output.write(`${line}\n`);
    return await supervise(new BrokerGroup({ members, program, directories, logger, relay }), options, signal);
  } finally {
    await lock.release();
  }
}

async function supervise(group: BrokerGroup, { onServing }: RunBrokersOptions, signal: AbortSignal): Promise<number> {
  const ending = anySignal([signal, group.failed]);
  try {
    await onServing(await group.start(ending));
  } catch (error) {
    const code = await group.stop();
    if (!ending.aborted) throw error;
    return code || exitCodes.interrupted.code;
  }
  if (!ending.aborted) await once(ending, "abort");
  return group.stop();
}

/** Lists the brokers that a node must run: the configured ones, and all others that still have a data directory. */
async function planMembers(
  { config, count, pretty }: RunBrokersOptions,
  directories: BrokerDirectories,
  logger: Logger,
): Promise<readonly Member[]> {
  const stored = await directories.positions();
  const wanted = Array.from({ length: count }, (_, at) => at + 1);
  const positions = [...new Set([...wanted, ...stored])].sort((a, b) => a - b);
  const problems = multiBrokerProblems(config, positions);
  if (problems.length > 0) {
    const why = positions.length > count ? ", until the surplus ones have handed over their partitions" : "";
    throw new ConfigError(`this node runs ${positions.length} brokers${why}: ${problems.join("; ")}`);
  }
  const gateways = sharedListeners(config).map((key) => config[key]);
  const sharesPorts = await reserveSharedPorts(gateways);
  if (!sharesPorts)
    logger.warn("this system or version of Node cannot share ports, so only the first broker accepts gateway clients");
  const node = asClusterNode(config, (await directories.storedClusterId()) ?? generateClusterId());
  const idOf = (position: number) => brokerIdOf(config["node.id"], position);
  const surplus = positions.filter((position) => position > count).map(idOf);
  logger.info("starting the node's brokers", { brokers: count, surplus: surplus.length });
  return positions.map((position) => ({
    brokerId: idOf(position),
    position,
    isNew: position > 1 && !stored.includes(position),
    assignment: {
      config: brokerConfig(node, position, sharesPorts && position <= count),
      pretty,
      brokerCount: count,
      sharedAddresses: sharesPorts ? gateways : [],
      surplus,
    },
  }));
}
