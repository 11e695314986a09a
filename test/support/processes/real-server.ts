// Runs a server in the test process, with a temporary data directory and gRPC on loopback.

import { mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { defaults, type ServerConfig, serverConfigTable, type TopicId } from "@varve/model";
import type { Logger, Metrics } from "@varve/runtime";
import { DataPath, nodeClock, nodeCompression, nodeHashing, nodePorts } from "@varve/runtime/node";
import { startServer } from "@varve/server";
import { type GrpcCaller, grpcCaller, loadGrpcNetwork } from "@varve/transport-grpc";

/** Only catches hangs. */
const timeoutMs = 30_000;

export interface RealServer {
  readonly address: string;
  readonly dataDirectory: string;
  /** Error log lines and fatal errors. No client input should cause any. */
  readonly errors: readonly string[];
  gauge(name: string): number;
  /** Opens a new connection, which is closed when the test ends. */
  connect(): Promise<GrpcCaller>;
}

export const never: AbortSignal = new AbortController().signal;

/**
 * Runs `body` against a new server.
 * @throws if the server logged an error.
 */
export async function onRealServer(
  body: (server: RealServer) => Promise<void>,
  changes: Partial<ServerConfig> = {},
): Promise<void> {
  const dataDirectory = await mkdtemp(join(tmpdir(), "varve-test-"));
  const errors: string[] = [];
  const gauges = new Map<string, () => number>();
  const callers: GrpcCaller[] = [];
  const config = {
    ...defaults(serverConfigTable),
    ...testSettings,
    "data.dir": dataDirectory,
    listener: ["127.0.0.1:0"],
    ...changes,
  } as ServerConfig;
  const network = await loadGrpcNetwork();
  const ports = nodePorts({
    dataFolder: dataDirectory,
    compression: nodeCompression,
    logger: loggerInto(errors),
    metrics: metricsInto(gauges),
    dataPath: new DataPath(changes["data.path"] ?? "portable", loggerInto(errors)),
  });
  try {
    const fatal = (reason: string, error: Error) => errors.push(`fatal: ${reason}: ${error.stack ?? error.message}`);
    const running = await startServer(
      config,
      { ...ports, hashing: nodeHashing, loadNetwork: async () => network },
      { fatal },
      never,
    );
    try {
      await body({
        address: running.address,
        dataDirectory,
        errors,
        gauge: (name) => gauges.get(name)?.() ?? Number.NaN,
        connect: async () => {
          const caller = grpcCaller({ network, address: running.address, clock: nodeClock });
          callers.push(caller);
          return caller;
        },
      });
    } finally {
      for (const caller of callers) await caller.close();
      await running.stop();
    }
  } finally {
    await rm(dataDirectory, { recursive: true, force: true });
  }
  if (errors.length > 0) throw new Error(`the server logged errors:\n${errors.join("\n")}`);
}

const testSettings = {
  "http.listener": "",
  "journal.files": 2,
  "journal.file.bytes": 4_194_304,
  "disk.free.bytes": 0,
  "shutdown.grace.ms": 2_000,
};

function loggerInto(errors: string[]): Logger {
  const logger: Logger = {
    debug: () => {},
    info: () => {},
    warn: () => {},
    error: (message, fields) => errors.push(`${message} ${JSON.stringify(fields)}`),
    with: () => logger,
  };
  return logger;
}

function metricsInto(gauges: Map<string, () => number>): Metrics {
  return {
    counter: () => ({ add: () => {} }),
    gauge: (options, read) => void gauges.set(options.name, () => Number(read())),
    histogram: () => ({ observe: () => {} }),
  };
}

export async function createTopic(
  caller: GrpcCaller,
  name: string,
  config: Readonly<Record<string, string>> = {},
): Promise<TopicId> {
  const topic = { name, partitionCount: 1, replicationFactor: undefined, config: new Map(Object.entries(config)) };
  const [outcome] = await caller.admin.createTopics([topic], false, never);
  if (outcome?.kind !== "ok") throw new Error(`the topic ${name} was not created: ${outcome?.failure.message}`);
  return outcome.value.topicId;
}

/** The `.log` files of partition 0 of a topic, in the order of their offsets. */
export async function segmentPaths(dataDirectory: string, topicId: TopicId): Promise<readonly string[]> {
  const paths = await readdir(dataDirectory, { recursive: true });
  return paths
    .filter((path) => path.includes(`${topicId}-0`) && path.endsWith(".log"))
    .sort()
    .map((path) => join(dataDirectory, path));
}

/** Resolves when `condition` holds. */
export async function eventually(condition: () => boolean | Promise<boolean>, what: string): Promise<void> {
  const untilMs = nodeClock.monotonicMs() + timeoutMs;
  while (!(await condition())) {
    if (nodeClock.monotonicMs() > untilMs) throw new Error(`timed out waiting for: ${what}`);
    await new Promise((done) => setTimeout(done, 2));
  }
}
