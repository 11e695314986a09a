// A node's access to the leaders of all queues: its own broker by direct calls, and the others by streams.

import type { JobSubscription, QueueStart } from "@varve/api";
import type { RawJobs, TakenJob } from "@varve/client";
import { type ClusterError, failureOf, type NodeId } from "@varve/model";
import { sleep } from "@varve/runtime";
import type { ClusterView } from "../cluster-view.ts";
import type { NodeClient } from "../node-client.ts";
import type { GatewayPorts } from "../options.ts";
import { HeldJobs, type HoldingNode } from "./held-jobs.ts";
import { type Poll, PullQueue } from "./pull-queue.ts";

/** After a change of metadata, the next one waits a millisecond for this many watchers. */
const watchersPerMs = 100;

export class QueueNode implements HoldingNode {
  readonly ports: GatewayPorts;
  readonly cluster: ClusterView;
  readonly signal: AbortSignal;
  readonly #watchers = new Set<() => void>();
  readonly #held = new Map<string, HeldJobs>();
  readonly #polled = new Map<string, PullQueue>();
  readonly #nodeId: NodeId;
  readonly #node: NodeClient;
  #generation = 0;
  #isFollowing = false;

  constructor(ports: GatewayPorts, nodeId: NodeId, cluster: ClusterView, node: NodeClient) {
    this.ports = ports;
    this.cluster = cluster;
    this.signal = node.signal;
    this.#nodeId = nodeId;
    this.#node = node;
    node.signal.addEventListener("abort", () => this.#notify());
  }

  /** There is only one for a queue at a time, since each says what the whole node holds. Retain it at once. */
  heldJobsOf(groupId: string, topic: string): HeldJobs {
    const key = `${topic} ${groupId}`;
    const held: HeldJobs =
      this.#held.get(key) ??
      new HeldJobs(this, groupId, topic, () => this.#held.get(key) === held && this.#held.delete(key));
    this.#held.set(key, held);
    return held;
  }

  /** As `PullQueue.poll`, for a group that no registry owns. The node's client must be connected. */
  async poll(groupId: string, topic: string, from: QueueStart, poll: Poll): Promise<readonly TakenJob[]> {
    this.signal.throwIfAborted();
    const key = `${from} ${topic} ${groupId}`;
    const { jobs } = this.#node.connected!.raw;
    const queue =
      this.#polled.get(key) ??
      new PullQueue({ clock: this.ports.clock, jobs, closing: this.signal, topic, groupId, from });
    this.#polled.set(key, queue);
    try {
      return await queue.poll(poll);
    } finally {
      if (!queue.hasWaiters && this.#polled.get(key) === queue) this.#polled.delete(key);
    }
  }

  /** As `HeldJobs.stored`. */
  async stored(groupId: string, topic: string): Promise<void> {
    await this.#held.get(`${topic} ${groupId}`)?.stored();
  }

  decoding(): RawJobs["decoding"] {
    this.signal.throwIfAborted();
    return this.#node.connected!.raw.jobs.decoding;
  }

  nextGeneration(): number {
    return ++this.#generation;
  }

  subscribe(topic: string, leader: NodeId, ended: (error: ClusterError) => void): JobSubscription {
    this.signal.throwIfAborted();
    if (leader === this.#nodeId) return this.cluster.queues.subscribe(ended);
    return this.#node.connected!.raw.jobs.subscribe(topic, leader, ended);
  }

  watch(watcher: () => void): () => void {
    this.#watchers.add(watcher);
    if (!this.#isFollowing) this.#follow().catch(failureOf);
    return () => this.#watchers.delete(watcher);
  }

  async #follow(): Promise<never> {
    this.#isFollowing = true;
    for (;;) {
      await this.cluster.nextImage(this.signal);
      if (this.#watchers.size >= watchersPerMs)
        await sleep(this.ports.clock, Math.ceil(this.#watchers.size / watchersPerMs), this.signal);
      this.#notify();
    }
  }

  #notify(): void {
    for (const watcher of [...this.#watchers]) watcher();
  }
}
