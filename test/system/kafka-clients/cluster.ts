// Three Varve processes with Kafka listeners, shared by the tests of one file.

import { once } from "node:events";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect, type Varve } from "@varve/client";
import { offsetsTopicName } from "@varve/model";
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFailed, vi } from "vitest";
import { Subprocess } from "../../peers/subprocess.ts";
import { bareEnvironment, varve } from "../../support/processes/server-process.ts";

const nodeIds = [1, 2, 3];
const testTimeoutMs = 900_000;
/** For waits that include the start of a Connect or MirrorMaker JVM. */
export const slowStart = { timeout: 300_000, interval: 500 };

/** Below the ephemeral range, so that no outgoing connection takes a port before its node starts. */
const ports = { first: 12_000, last: 15_000, perCluster: 20 };
const portOffsets = { grpc: 0, cluster: 3, kafka: 6, spare: 9, http: 16 };

/** Retries `check` until it stops throwing. */
export function eventually<T>(check: () => T | Promise<T>, polling = { timeout: 100_000, interval: 100 }): Promise<T> {
  return vi.waitFor(check, polling);
}

export class Cluster {
  directory!: string;
  sdk!: Varve;
  readonly #portLock = createServer();
  readonly #nodes = new Map<number, Subprocess>();
  #basePort = ports.first;
  #topicCount = 0;

  /** Addresses of the Kafka listeners. */
  get brokers(): string[] {
    return nodeIds.map((id) => this.address("kafka", id));
  }

  get bootstrap(): string {
    return this.brokers.join(",");
  }

  /** @param id A node id, or 1 to 7 for the spare addresses. */
  address(kind: keyof typeof portOffsets, id: number): string {
    return `127.0.0.1:${this.#basePort + portOffsets[kind] + id}`;
  }

  node(id: number): Subprocess {
    return this.#nodes.get(id)!;
  }

  async start(): Promise<void> {
    this.directory = mkdtempSync(join(tmpdir(), "varve-kafka-"));
    await this.#reservePorts();
    await Promise.all(nodeIds.map((id) => this.#startNode(id)));
    this.sdk = await connect(nodeIds.map((id) => this.address("grpc", id)));
    // Groups need the feature level, which rises only after every node has registered.
    await eventually(() => this.sdk.admin.groups.offsets("ready"));
  }

  async #startNode(id: number): Promise<void> {
    const flags = Object.entries({
      "node-id": id,
      "cluster-id": "AAAAAAAAAAAAAAAAAAAAAQ",
      "data-dir": join(this.directory, `node-${id}`),
      listener: this.address("grpc", id),
      "kafka-listener": this.address("kafka", id),
      "cluster-listener": this.address("cluster", id),
      "http-listener": this.address("http", id),
      "broker-rack": `rack-${id}`,
      "controller-quorum-voters": nodeIds.map((voter) => `${voter}@${this.address("cluster", voter)}`).join(","),
      // A busy machine must not cause an election in the middle of an admin call.
      "controller-quorum-election-timeout-ms": 2000,
      "offsets-topic-num-partitions": 3,
      "transaction-state-log-num-partitions": 3,
      "share-coordinator-state-topic-num-partitions": 3,
      "log-cleaner-backoff-ms": 200,
      "mirror-allowed-hosts": "127.0.0.1",
      "log-level": "warn",
    }).map(([name, value]) => `--${name}=${value}`);
    const args = [varve, "server", "--format=json", "--auto-create-topics-enable", ...flags];
    const node = new Subprocess(process.execPath, args, bareEnvironment());
    this.#nodes.set(id, node);
    await Promise.race([once(node.child.stdout, "data"), node.exited]);
    expect(node.isRunning, node.stderr).toBe(true);
  }

  /** Ends a node with `signal`, runs `whileDown`, and starts the node again. */
  async crash(id: number, whileDown: () => Promise<unknown>, signal: NodeJS.Signals = "SIGKILL"): Promise<void> {
    await this.node(id).stop(signal);
    try {
      await whileDown();
    } finally {
      await this.#startNode(id);
    }
    await eventually(async () => {
      const { partitions } = await this.sdk.admin.describeTopic(offsetsTopicName);
      expect(partitions.map(({ inSyncReplicas }) => inSyncReplicas.length)).toEqual([3, 3, 3]);
    });
  }

  async stop(): Promise<void> {
    try {
      await this.sdk?.close();
    } finally {
      await Promise.all(this.#nodes.values().map((node) => node.stop("SIGKILL")));
      this.#portLock.close();
      rmSync(this.directory, { recursive: true, force: true });
    }
  }

  /** Creates a topic with three replicas and returns its name. */
  async createTopic(partitions = 1, config: Record<string, string | number> = {}): Promise<string> {
    const name = `topic-${++this.#topicCount}`;
    await this.sdk.admin.createTopic({ name, partitions, replicationFactor: 3, config });
    await this.untilReplicated(name);
    return name;
  }

  /** Waits until every node has opened its replica of the topic, and so has it in its metadata. */
  untilReplicated(topic: string): Promise<void> {
    return eventually(async () => {
      for (const id of nodeIds) expect(existsSync(await this.segmentPath(topic, id))).toBe(true);
    });
  }

  /** The first segment of partition 0 on a node. */
  async segmentPath(topic: string, nodeId: number): Promise<string> {
    const { topicId } = await this.sdk.admin.describeTopic(topic);
    return join(this.directory, `node-${nodeId}`, `${topicId}-0`, `${"0".repeat(20)}.log`);
  }

  /** The value of a metric without labels on a node. */
  async metric(nodeId: number, name: string): Promise<number> {
    const text = await (await fetch(`http://${this.address("http", nodeId)}/metrics`)).text();
    return Number(new RegExp(`^${name} (\\S+)$`, "m").exec(text)?.[1] ?? 0);
  }

  /** A group's committed offsets, in partition order. */
  async committed(group: string): Promise<number[]> {
    const offsets = await this.sdk.admin.groups.offsets(group);
    return offsets.toSorted((a, b) => a.partition - b.partition).map(({ offset }) => offset);
  }

  untilEmpty(group: string): Promise<void> {
    return eventually(async () => expect((await this.sdk.admin.groups.describe(group)).members).toEqual([]));
  }

  /** Listening on the first port of a block reserves the block against parallel test files. */
  async #reservePorts(): Promise<void> {
    for (; ; this.#basePort += ports.perCluster) {
      try {
        await once(this.#portLock.listen(this.#basePort, "127.0.0.1"), "listening");
        return;
      } catch (error) {
        if (this.#basePort >= ports.last) throw error;
      }
    }
  }
}

/** Prints the end of a process's log if the current test fails. */
export function logOnFailure(name: string, subprocess: Subprocess): void {
  const start = subprocess.stderr.length;
  onTestFailed(() => {
    if (subprocess.stderr.length > start)
      console.error(`log of ${name}:\n${subprocess.stderr.slice(start).slice(-8000)}`);
  });
}

/** Defines a suite with a cluster of its own. With a `skipReason` it is skipped, and its name says why. */
export function describeWithCluster(
  { name, skipReason }: { name: string; skipReason?: string | undefined },
  define: (cluster: Cluster) => void,
): void {
  const skip = skipReason !== undefined;
  describe(skip ? `${name} (${skipReason})` : name, { skip, timeout: testTimeoutMs }, () => {
    const cluster = new Cluster();
    beforeAll(() => cluster.start(), testTimeoutMs);
    afterAll(() => cluster.stop());
    beforeEach(() => {
      for (const id of nodeIds) logOnFailure(`node ${id}`, cluster.node(id));
    });
    define(cluster);
  });
}
