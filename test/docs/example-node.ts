// A node for the examples, and what a documented program needs to reach it.

import { execFile } from "node:child_process";
import { join } from "node:path";
import { protocols } from "@varve/model";
import { startCluster, type TestCluster } from "@varve/testing";
import { root } from "./programs.ts";

/**
 * In-process and in memory, so that each page can afford a fresh one. It serves every protocol only if `source` names
 * another port than the SDK's.
 * @param testing the package that runs the node, if not the checkout's.
 */
export function startExampleNode(source = "", testing = { startCluster }): Promise<TestCluster> {
  const needsGateways = /(?:127\.0\.0\.1:|localhost:|\bport: )(?!7070)|PubSub/.test(source);
  if (!needsGateways) return testing.startCluster({ brokers: 1, ports: true, tiered: true });
  const enable = Object.values(protocols).map(({ name }) => name);
  return testing.startCluster({ brokers: 1, ports: true, kafka: true, http: true, tiered: true, enable });
}

/** Replaces the default ports in `127.0.0.1:7070`, `localhost:1883` and `port: 5672`. A program must spell its port. */
export function withPortsOf(node: TestCluster, text: string): string {
  const addresses = new Map<number, string | undefined>([
    [7070, node.bootstrap[0]],
    [9092, node.kafkaBootstrap[0]],
    [8080, node.httpUrls[0]],
    ...Object.values(protocols).map(({ name, defaultPort }) => [defaultPort, node.protocolAddresses[name][0]] as const),
  ]);
  return text.replaceAll(/(127\.0\.0\.1:|localhost:|\bport: )(\d+)/g, (whole, prefix: string, port: string) => {
    const actual = addresses.get(Number(port))?.split(":").at(-1);
    return actual === undefined ? whole : `${prefix.replace("localhost", "127.0.0.1")}${actual}`;
  });
}

/** Keeps cloud SDKs away from real credentials and metadata servers. */
export function environmentOf(node: TestCluster | undefined): NodeJS.ProcessEnv {
  return {
    NO_COLOR: "1",
    NODE_OPTIONS: process.env.NODE_OPTIONS,
    NODE_COMPILE_CACHE: join(root, "node_modules/.cache/varve-test/compiled"),
    VARVE_BOOTSTRAP: node?.bootstrap[0],
    AWS_ACCESS_KEY_ID: "test",
    AWS_SECRET_ACCESS_KEY: "test",
    AWS_EC2_METADATA_DISABLED: "true",
    METADATA_SERVER_DETECTION: "none",
    PUBSUB_EMULATOR_HOST: node?.protocolAddresses.pubsub[0],
  };
}

export interface Outcome {
  readonly lines: string[];
  readonly stderr: string;
}

/** @throws with the program's output, unless it exits by itself with 0. */
export function runProgram(
  file: string,
  node: TestCluster | undefined,
  signal: AbortSignal,
  nodeFlags: readonly string[] = [],
): Promise<Outcome> {
  const options = { env: environmentOf(node), signal, killSignal: "SIGKILL", timeout: 100_000 } as const;
  return new Promise((resolve, reject) => {
    execFile(process.execPath, [...nodeFlags, file], options, (error, stdout, stderr) => {
      if (error === null) resolve({ lines: stdout.trim().split("\n"), stderr });
      else reject(new Error(`${file} ended with ${error.code ?? error.signal}:\n${stdout}${stderr}`));
    });
  });
}
