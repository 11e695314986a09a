// Runs a compose file of deploy/ unmodified and injects faults into its containers.

import { join } from "node:path";
import {
  DockerComposeEnvironment,
  RandomPortGenerator,
  type StartedDockerComposeEnvironment,
  Wait,
} from "testcontainers";
import type { Fault } from "../leader-faults.ts";
import { docker, isComposeOne, isComposeStandalone } from "./compose-engine.ts";

const directory = join(import.meta.dirname, "../../../deploy");
const nodeIds = [1, 2, 3];
/** Only catches a start that hangs. */
const healthyMsMax = 180_000;

export class ComposeCluster {
  /** Addresses for clients outside the containers. */
  readonly bootstrap: string;
  readonly kafkaBootstrap: string;
  readonly gatewayUrls: readonly string[];
  readonly #project: string;
  readonly #environment: StartedDockerComposeEnvironment;

  private constructor(
    bootstrap: string,
    kafkaBootstrap: string,
    gatewayUrls: readonly string[],
    project: string,
    environment: StartedDockerComposeEnvironment,
  ) {
    this.bootstrap = bootstrap;
    this.kafkaBootstrap = kafkaBootstrap;
    this.gatewayUrls = gatewayUrls;
    this.#project = project;
    this.#environment = environment;
  }

  /** Resolves when every container is healthy. */
  static async up(image: string, file = "compose.yaml"): Promise<ComposeCluster> {
    const generator = new RandomPortGenerator();
    const ports = await Promise.all(nodeIds.map(() => generator.generatePort()));
    const kafkaPorts = await Promise.all(nodeIds.map(() => generator.generatePort()));
    const gatewayPorts = await Promise.all(nodeIds.map(() => generator.generatePort()));
    const gatewayUrls = gatewayPorts.map((port) => `${file.includes("secure") ? "https" : "http"}://127.0.0.1:${port}`);
    const project = `varve-test-${process.pid}`;
    const variables = Object.fromEntries(nodeIds.map((nodeId, at) => [`VARVE_PORT_${nodeId}`, String(ports[at])]));
    for (const [at, nodeId] of nodeIds.entries()) variables[`VARVE_KAFKA_PORT_${nodeId}`] = String(kafkaPorts[at]);
    for (const [at, nodeId] of nodeIds.entries()) variables[`VARVE_GATEWAY_PORT_${nodeId}`] = String(gatewayPorts[at]);
    const described = new DockerComposeEnvironment(directory, file)
      .withProjectName(project)
      // Health is awaited below. A failure here would remove the containers and their logs.
      .withDefaultWaitStrategy(Wait.forLogMessage(/./))
      .withEnvironment({ ...variables, VARVE_IMAGE: image });
    if (isComposeStandalone())
      described.withClientOptions({ executable: { standalone: true, executablePath: "docker-compose" } });
    const addresses = (list: readonly number[]) => list.map((port) => `127.0.0.1:${port}`).join(",");
    const cluster = new ComposeCluster(
      addresses(ports),
      addresses(kafkaPorts),
      gatewayUrls,
      project,
      await described.up(),
    );
    try {
      for (const nodeId of nodeIds) await cluster.#whenHealthy(nodeId);
      return cluster;
    } catch (error) {
      const logs = await cluster.logs().finally(() => cluster.down());
      throw new Error(`the cluster did not come up:\n${logs}`, { cause: error });
    }
  }

  async down(): Promise<void> {
    await this.#environment.down({ removeVolumes: true });
  }

  /** The last log lines of each node. */
  async logs(): Promise<string> {
    const all = await Promise.all(
      nodeIds.map(async (nodeId) => `n${nodeId}:\n${await docker(["logs", "--tail", "40", this.#idOf(nodeId)])}`),
    );
    return all.join("\n");
  }

  /** Runs a command in a node's container, as the node's user. @returns its stdout. */
  exec(nodeId: number, ...command: readonly string[]): Promise<string> {
    return docker(["exec", this.#idOf(nodeId), ...command]);
  }

  /** SIGKILL, a pause, and a network disconnect that leaves connections hanging. */
  get faults(): readonly Fault[] {
    const network = `${this.#project}_default`;
    return [
      {
        name: "killed",
        fault: "process-death",
        inject: (nodeId) => this.#do("kill", nodeId),
        heal: (nodeId) => this.#do("start", nodeId),
      },
      {
        name: "paused",
        fault: "stall",
        inject: (nodeId) => this.#do("pause", nodeId),
        heal: (nodeId) => this.#do("unpause", nodeId),
      },
      {
        name: "disconnected",
        fault: "cut-off",
        inject: async (nodeId) => void (await docker(["network", "disconnect", network, this.#idOf(nodeId)])),
        heal: async (nodeId) =>
          void (await docker(["network", "connect", "--alias", `n${nodeId}`, network, this.#idOf(nodeId)])),
      },
    ];
  }

  async #do(verb: "kill" | "start" | "pause" | "unpause", nodeId: number): Promise<void> {
    await docker([verb, this.#idOf(nodeId)]);
  }

  async #whenHealthy(nodeId: number): Promise<void> {
    const untilMs = performance.now() + healthyMsMax;
    for (;;) {
      const status = await docker(["inspect", "--format", "{{.State.Health.Status}}", this.#idOf(nodeId)]);
      if (status === "healthy") return;
      if (performance.now() > untilMs) throw new Error(`n${nodeId} is ${status} after ${healthyMsMax} ms`);
      await new Promise((resolve) => setTimeout(resolve, 200));
    }
  }

  #idOf(nodeId: number): string {
    // testcontainers uses the full name with Compose 1, and drops the project prefix with Compose
    // 2.
    const name = isComposeOne() ? `${this.#project}_n${nodeId}_1` : `n${nodeId}-1`;
    return this.#environment.getContainer(name).getId();
  }
}
