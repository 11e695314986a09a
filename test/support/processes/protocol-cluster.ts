// Broker processes that serve some protocols on free loopback ports.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { adminCredentials, openSecurity } from "@varve/cli";
import { connect, type Varve } from "@varve/client";
import { gatewayUrlOf, LocalCluster, type LocalSecurity, protocolAddressesOf } from "@varve/local-cluster";
import type { NodeId, ProtocolName } from "@varve/model";
import { environmentName } from "@varve/server";
import { bareEnvironment, varve as program } from "./server-process.ts";

export interface ProtocolClusterOptions<Name extends ProtocolName> {
  readonly enable: readonly Name[];
  /** Defaults to 3. */
  readonly nodes?: number;
  /** Of every node, by key, as in `{ "gateway.routes": "plant/#=telemetry" }`. */
  readonly settings?: Readonly<Record<string, string>>;
  /** Adds the HTTP API, with its WebSocket endpoints. */
  readonly hasHttp?: boolean;
  readonly hasKafka?: boolean;
  /** As `varve up --secure`. */
  readonly isSecure?: boolean;
  /** Flags for each node's `node` process. */
  readonly nodeFlags?: readonly string[];
  /** Runs the controllers as processes of their own. */
  readonly areRolesApart?: boolean;
}

/** Lists have node 1 first. Addresses stay the same when a node restarts. */
export interface ProtocolCluster<Name extends ProtocolName> extends AsyncDisposable {
  /** An SDK client, as the super user if the cluster is secure. */
  readonly varve: Varve;
  readonly bootstrap: string;
  readonly kafkaBootstrap: string | undefined;
  /** Each is `127.0.0.1:port`. */
  readonly protocolAddresses: { readonly [Enabled in Name]: readonly string[] };
  readonly ports: { readonly [Enabled in Name]: readonly number[] };
  readonly gatewayUrls: readonly string[];
  readonly layout: LocalCluster["layout"];
  readonly security: LocalSecurity | undefined;
  /** Also pauses and resumes nodes, and knows their pids. */
  readonly supervisor: LocalCluster["supervisor"];
  /** The nodes that have exited without being told to, in order. The supervisor restarts them. */
  readonly crashes: readonly NodeId[];
  /** The latest warnings and errors of all nodes, each after its node's id. */
  readonly log: readonly string[];
  /** Sends SIGKILL. The node stays down until `restart`. */
  kill(nodeId: NodeId): Promise<void>;
  /** Stops the node gracefully if it is up, and resolves once it serves again. */
  restart(nodeId: NodeId): Promise<void>;
  /** Kills all nodes and deletes their data. */
  stop(): Promise<void>;
}

const waitMsMax = 60_000;
const logLinesMax = 1_000;

/** Start one for each test file, and pass its `stop` to `afterAll`. */
export async function startProtocolCluster<Name extends ProtocolName>(
  options: ProtocolClusterOptions<Name>,
): Promise<ProtocolCluster<Name>> {
  const directory = mkdtempSync(join(tmpdir(), "varve-protocols-"));
  const settings = {
    "log.level": "warn",
    "offsets.topic.num.partitions": "3",
    "share.coordinator.state.topic.num.partitions": "1",
    ...options.settings,
  };
  const environment = {
    ...bareEnvironment(),
    ...Object.fromEntries(Object.entries(settings).map(([key, text]) => [environmentName(key), text])),
    VARVE_PROFILES_FILE: join(directory, "profiles.json"),
  };
  const log: string[] = [];
  const crashes: NodeId[] = [];
  const cluster = await LocalCluster.open({
    folder: join(directory, "data"),
    brokers: options.nodes ?? 3,
    areRolesApart: options.areRolesApart ?? false,
    port: 0,
    kafkaPort: options.hasKafka ? 0 : "off",
    gatewayPort: options.hasHttp ? 0 : "off",
    protocols: Object.fromEntries(options.enable.map((name) => [name, 0])),
    isSecure: options.isSecure ?? false,
    openSecurity,
    program: { file: process.execPath, args: [...(options.nodeFlags ?? []), program], environment },
    isPretty: false,
    tell(nodeId, event) {
      if (event.kind === "line" && log.push(`${nodeId} ${event.text}`) > logLinesMax) log.shift();
      if (event.kind === "ended" && event.next !== undefined) crashes.push(nodeId);
    },
    say() {},
  });
  const { supervisor, layout, security, bootstrap, kafkaBootstrap } = cluster;
  let varve: Varve | undefined;
  const stop = async () => {
    await varve?.close();
    await cluster.stop(0);
    rmSync(directory, { recursive: true, force: true });
  };
  try {
    const signal = AbortSignal.timeout(waitMsMax);
    supervisor.start();
    await supervisor.whenServing(signal);
    varve = await connect(bootstrap, security === undefined ? {} : await adminCredentials(security, signal));
  } catch (cause) {
    await stop();
    throw new Error(["the cluster did not start:", ...log].join("\n"), { cause });
  }
  const ports = options.enable.map((name) => [name, layout.nodes.map((node) => node.ports[name])]);
  return {
    varve,
    bootstrap,
    kafkaBootstrap,
    protocolAddresses: protocolAddressesOf(layout) as ProtocolCluster<Name>["protocolAddresses"],
    ports: Object.fromEntries(ports),
    gatewayUrls: layout.nodes.flatMap((node) => gatewayUrlOf(layout, node) ?? []),
    layout,
    security,
    supervisor,
    crashes,
    log,
    kill: (nodeId) => supervisor.kill(nodeId),
    async restart(nodeId) {
      await supervisor.stop([nodeId], waitMsMax);
      supervisor.start([nodeId]);
      await supervisor.whenServing(AbortSignal.timeout(waitMsMax), [nodeId]);
    },
    stop,
    [Symbol.asyncDispose]: stop,
  };
}
