// `varve server` processes on loopback with TLS, every login mechanism and ACLs.

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { environmentName } from "@varve/server";
import { bareEnvironment, varve } from "../processes/server-process.ts";
import { audience, issuer, Pki } from "./pki.ts";

/** The super user. */
export const admin = { username: "admin", password: "admin-secret" };

type Settings = Readonly<Record<string, string>>;

export interface SecureNode {
  readonly nodeId: number;
  readonly address: string;
  readonly kafkaAddress: string;
  readonly clusterAddress: string;
  readonly httpAddress: string;
  /** Everything that it has logged, across restarts. */
  log: string;
  child: ChildProcess | undefined;
}

const startMsMax = 60_000;

export class SecureCluster {
  readonly clusterId = "Jq5m0Xw2TzG7bY4cKs9dLA";
  readonly pki: Pki;
  readonly nodes: readonly SecureNode[];
  readonly #settings: Settings;

  private constructor(pki: Pki, nodes: readonly SecureNode[], settings: Settings) {
    this.pki = pki;
    this.nodes = nodes;
    this.#settings = settings;
  }

  /** @param settings override the defaults on every node. */
  static async start({
    nodes = 1,
    settings = {},
  }: {
    nodes?: number;
    settings?: Settings;
  } = {}): Promise<SecureCluster> {
    const pki = await Pki.create();
    const free = await freeAddresses(4 * nodes);
    const layout: SecureNode[] = [];
    for (let nodeId = 1; nodeId <= nodes; nodeId++) {
      await pki.node(nodeId);
      const [address, kafkaAddress, clusterAddress, httpAddress] = free.splice(0, 4) as [
        string,
        string,
        string,
        string,
      ];
      layout.push({ nodeId, address, kafkaAddress, clusterAddress, httpAddress, log: "", child: undefined });
    }
    pki.write("admin.password", admin.password);
    const cluster = new SecureCluster(pki, layout, settings);
    try {
      await Promise.all(layout.map(({ nodeId }) => cluster.startNode(nodeId)));
      return cluster;
    } catch (error) {
      await cluster[Symbol.asyncDispose]();
      throw error;
    }
  }

  get bootstrap(): string[] {
    return this.nodes.map(({ address }) => address);
  }

  get kafkaBootstrap(): string[] {
    return this.nodes.map(({ kafkaAddress }) => kafkaAddress);
  }

  /** Resolves when the node serves. */
  async startNode(nodeId: number, overrides: Settings = {}): Promise<void> {
    const node = this.nodes[nodeId - 1]!;
    const settings = Object.entries({ ...this.#defaults(node), ...this.#settings, ...overrides });
    const variables = Object.fromEntries(settings.map(([key, value]) => [environmentName(key), value]));
    const child = spawn(process.execPath, [varve, "server", "--format=json"], {
      stdio: ["ignore", "pipe", "pipe"],
      env: { ...bareEnvironment(), ...variables },
    });
    node.child = child;
    child.stderr.on("data", (text: Buffer) => {
      node.log += text;
    });
    const failed = Promise.race([once(child, "close"), sleep(startMsMax, undefined, { ref: false })]).then(
      () => "failed",
    );
    if ((await Promise.race([once(child.stdout, "data"), failed])) === "failed")
      throw new Error(`node ${nodeId} did not start:\n${node.log}`);
  }

  /** The address of the first node's listener with this title. Its log line can arrive after the node's readiness. */
  async listenerAddress(title: string): Promise<string> {
    const node = this.nodes[0]!;
    for (let waitedMs = 0; waitedMs < startMsMax; waitedMs += 10) {
      const lines = node.log.split("\n").slice(0, -1);
      const started = lines.find((line) => line.includes(`${title} listener started`));
      if (started !== undefined) return (JSON.parse(started) as { address: string }).address;
      await sleep(10);
    }
    throw new Error(`no ${title} listener started:\n${node.log}`);
  }

  async stopNode(nodeId: number, signal: NodeJS.Signals = "SIGTERM"): Promise<void> {
    const { child } = this.nodes[nodeId - 1]!;
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
    child.kill(signal);
    await once(child, "close");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.nodes.map(({ nodeId }) => this.stopNode(nodeId, "SIGKILL")));
    this.pki[Symbol.dispose]();
  }

  #defaults({ nodeId, address, kafkaAddress, clusterAddress, httpAddress }: SecureNode): Settings {
    const file = (name: string) => join(this.pki.directory, name);
    const voters = this.nodes.length === 1 ? [] : this.nodes.map((node) => `${node.nodeId}@${node.clusterAddress}`);
    return {
      "node.id": String(nodeId),
      "cluster.id": this.clusterId,
      "data.dir": file(`data-${nodeId}`),
      listener: address,
      "kafka.listener": kafkaAddress,
      "cluster.listener": clusterAddress,
      "http.listener": httpAddress,
      "controller.quorum.voters": voters.join(","),
      "offsets.topic.num.partitions": "2",
      "tls.cert.file": file(`node-${nodeId}.crt`),
      "tls.key.file": file(`node-${nodeId}.key`),
      "tls.ca.file": file("ca.crt"),
      "tls.client.ca.file": file("ca.crt"),
      "access.control": "enforce",
      "super.users": `User:${admin.username}`,
      "super.user.password.file": file("admin.password"),
      "sasl.oauthbearer.jwks.endpoint.url": this.pki.jwksUrl,
      "sasl.oauthbearer.expected.issuer": issuer,
      "sasl.oauthbearer.expected.audience": audience,
    };
  }
}

export async function freeAddresses(count: number): Promise<string[]> {
  const servers = Array.from({ length: count }, () => createServer().listen(0, "127.0.0.1"));
  await Promise.all(servers.map((server) => once(server, "listening")));
  const addresses = servers.map((server) => `127.0.0.1:${(server.address() as AddressInfo).port}`);
  await Promise.all(servers.map((server) => once(server.close(), "close")));
  return addresses;
}
