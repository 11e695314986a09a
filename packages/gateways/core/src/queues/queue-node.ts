// A node's access to the leaders of all queues: its own broker by direct calls, and the others by streams.

import type { JobSubscription, QueueStart } from "@varve/api";
import type { RawJobs, TakenJob } from "@varve/client";
import { type ClusterError, failureOf, type NodeId } from "@varve/model";
import type { ClusterView } from "../cluster-view.ts";
import type { NodeClient } from "../node-client.ts";
import type { GatewayPorts } from "../options.ts";
import { HeldJobs, type HoldingNode } from "./held-jobs.ts";
import { type Poll, PullQueue } from "./pull-queue.ts";

/** The queue state that all gateways of a node share. The node is running, draining its clients, or shut down. */
export class QueueNode implements HoldingNode {
  readonly ports: GatewayPorts;
  readonly cluster: ClusterView;
  readonly signal: AbortSignal;
  isDraining = false;
  /** The estimated memory, in bytes, of the jobs that this node has locked and not yet delivered, in all queues. */
  undeliveredBytes = 0;
  /** The callbacks for metadata changes, by topic. Callbacks under the key undefined are called for every change. */
  readonly #watchers = new Map<string | undefined, Set<() => void>>();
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
    node.signal.addEventListener("abort", () => this.#notify([...this.#watchers.keys()]));
  }

  /**
   * Returns this node's one tracker of locked jobs for a queue, and creates it if needed. Call its
   * `retain` at once, since an unused tracker closes itself.
   */
  heldJobsOf(groupId: string, topic: string): HeldJobs {
    const key = `${topic} ${groupId}`;
    const held: HeldJobs =
      this.#held.get(key) ??
      new HeldJobs(this, groupId, topic, () => this.#held.get(key) === held && this.#held.delete(key));
    this.#held.set(key, held);
    return held;
  }

  /**
   * Locks jobs for one long poll of a share group that the client names by its group id. The node's
   * internal client must be connected.
   */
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

  /** Resolves once this node's acks so far in the queue are stored, or have failed or timed out. */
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

  watch(watcher: () => void, topic?: string): () => void {
    const watchers = this.#watchers.get(topic) ?? new Set();
    this.#watchers.set(topic, watchers.add(watcher));
    if (!this.#isFollowing) this.#follow().catch(failureOf);
    return () => watchers.delete(watcher) && watchers.size === 0 && this.#watchers.delete(topic);
  }

  async #follow(): Promise<void> {
    this.#isFollowing = true;
    for await (const topics of this.cluster.topicChanges(this.signal)) this.#notify([undefined, ...topics]);
  }

  #notify(topics: readonly (string | undefined)[]): void {
    for (const topic of topics) for (const watcher of [...(this.#watchers.get(topic) ?? [])]) watcher();
  }
}
