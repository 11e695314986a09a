// Starts an Apache Kafka node that is both broker and KRaft controller.

import { once } from "node:events";
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Subprocess } from "../subprocess.ts";
import { formatProperties, type Properties, startJava } from "./jvm.ts";

const startTimeoutMs = 180_000;

export interface KafkaBrokerOptions {
  /** Holds this node's config and data; formatted on first use. */
  readonly directory: string;
  /** `host:port` for clients. */
  readonly listener: string;
  /** The controller `host:port` of every node. Start the nodes of a cluster concurrently. */
  readonly controllers: readonly string[];
  /** This node's position in `controllers`, from 1. */
  readonly nodeId?: number;
  readonly properties?: Properties;
  readonly jvmOptions?: readonly string[];
  /** See `startJava`. */
  readonly launcher?: readonly string[];
}

/** Resolves once the node accepts connections. @throws with its log if it does not. */
export async function startKafkaBroker(options: KafkaBrokerOptions): Promise<Subprocess> {
  const config = join(options.directory, "server.properties");
  mkdirSync(options.directory, { recursive: true });
  writeFileSync(config, formatProperties(serverProperties(options)));
  const format = ["format", "--cluster-id", "QXBhY2hlIEthZmthIHRlcw", "--config", config];
  if (!existsSync(join(options.directory, "data/meta.properties")))
    await (await startJava("kafka.tools.StorageTool", format)).output();

  const broker = await startJava("kafka.Kafka", [config], options.jvmOptions, undefined, options.launcher);
  for (const deadline = Date.now() + startTimeoutMs; broker.isRunning && Date.now() < deadline; await sleep(100)) {
    if (await isListening(options.listener)) return broker;
  }
  await broker.stop("SIGKILL");
  throw new Error(`Kafka did not start on ${options.listener}\n${broker.stderr}`);
}

function serverProperties({
  directory,
  listener,
  controllers,
  nodeId = 1,
  properties,
}: KafkaBrokerOptions): Properties {
  return {
    "node.id": nodeId,
    "process.roles": "broker,controller",
    "log.dirs": join(directory, "data"),
    listeners: `PLAINTEXT://${listener},CONTROLLER://${controllers[nodeId - 1]}`,
    "controller.listener.names": "CONTROLLER",
    "controller.quorum.voters": controllers.map((address, index) => `${index + 1}@${address}`).join(","),
    "offsets.topic.replication.factor": Math.min(3, controllers.length),
    ...properties,
  };
}

async function isListening(address: string): Promise<boolean> {
  const { hostname, port } = new URL(`tcp://${address}`);
  const socket = connect(Number(port), hostname);
  try {
    await once(socket, "connect");
    return true;
  } catch {
    return false;
  } finally {
    socket.destroy();
  }
}
