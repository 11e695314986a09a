// Creates the protocols' default topics and the routed ones on first use.

import type { Outcome, TopicSummary } from "@varve/api";
import { ClusterError, type TopicId, type TopicSpec } from "@varve/client";
import { type Failure, getOrInsert, zeromqRepliesTopic } from "@varve/model";
import { sleep } from "@varve/runtime";
import type { ClusterView } from "../cluster-view.ts";
import type { NodeClient } from "../node-client.ts";
import type { GatewayPorts, KnownTopic } from "../options.ts";
import { busDiskShare, busMessageBytesMax, busRetentionBytesMin, transientRetentionMs } from "./limits.ts";

export interface BusTopicsOptions {
  readonly ports: GatewayPorts;
  readonly node: NodeClient;
  readonly cluster: ClusterView;
  readonly topicOf: (name: string) => KnownTopic | undefined;
}

export interface EnsuredTopic extends KnownTopic {
  /** Whether this node created the topic during the call. */
  readonly isNew?: boolean;
}

interface Creation {
  readonly spec: TopicSpec;
  readonly result: PromiseWithResolvers<Outcome<TopicSummary>>;
}

const topicsPerRequestMax = 100;
const pollMs = 20;
const retryMs = 250;
const warningIntervalMs = 10_000;
/** How long topic creation waits for more brokers to register, since each controller is probably a broker too. */
const registrationMs = 5_000;

/**
 * The config of a topic that keeps messages only briefly. Retention deletes whole segments, so they roll several
 * times per retention period.
 */
export const transientTopicConfig: NonNullable<TopicSpec["config"]> = {
  "retention.ms": transientRetentionMs,
  "segment.ms": transientRetentionMs / 6,
  "segment.bytes": 134_217_728,
};

export class BusTopics {
  readonly #options: BusTopicsOptions;
  readonly #pending = new Map<string, Promise<EnsuredTopic>>();
  /** The topics that wait to be created. Those that arrive during one request to the controller share the next. */
  readonly #creations = new Set<Creation>();
  #isCreating = false;

  constructor(options: BusTopicsOptions) {
    this.#options = options;
  }

  /**
   * Creates a gateway's topic if it is missing, and waits for as long as the cluster is starting or unavailable.
   * The node's SDK client is connected once this resolves.
   * @param name a protocol's default topic, or a topic from `gateway.routes`. If it comes from a client, check its
   * permission first.
   * @param config the settings for a new topic, in place of the defaults for a gateway's topic.
   * @throws {ClusterError} if the topic cannot be created; BROKER_NOT_AVAILABLE at shutdown.
   */
  ensure(name: string, config?: TopicSpec["config"]): Promise<EnsuredTopic> {
    const { node, topicOf } = this.#options;
    const known = node.connected && topicOf(name);
    if (known !== undefined) return Promise.resolve(known);
    return getOrInsert(this.#pending, name, () => this.#ensure(name, config).finally(() => this.#pending.delete(name)));
  }

  /**
   * Creates a topic if it is missing, like `ensure`. Asks the controller first, since this node may still know a
   * deleted topic of that name.
   */
  ensureCurrent(name: string, config: TopicSpec["config"], signal: AbortSignal, partitions = 1): Promise<EnsuredTopic> {
    return this.#ensure(name, config, signal, partitions);
  }

  /** Creates a topic if it is missing, like `ensure`, but does not wait for the disk space that a new topic needs. */
  ensureForWrite(name: string): Promise<EnsuredTopic> {
    const rejection = this.#options.topicOf(name) === undefined ? this.writeRejection(name) : undefined;
    if (rejection === undefined) return this.ensure(name);
    return Promise.reject(new ClusterError(rejection.code, `cannot create topic ${name}: ${rejection.message}`));
  }

  /** Why every partition of the topic rejects records, if that is so. See `ClusterView.writeRejection`. */
  writeRejection(name: string): Failure | undefined {
    return this.#options.cluster.writeRejection(name);
  }

  /**
   * Creates a missing topic, with retries.
   * @param asking if set, the controller is asked even for a known topic, until this signal aborts.
   */
  async #ensure(
    name: string,
    config: TopicSpec["config"],
    asking?: AbortSignal,
    partitions = 1,
  ): Promise<EnsuredTopic> {
    const { ports, node, cluster, topicOf } = this.#options;
    const { clock, logger } = ports;
    const startMs = clock.monotonicMs();
    let warnedMs = startMs;
    let createdMs = Number.NEGATIVE_INFINITY;
    let createdId: TopicId | undefined;
    for (;;) {
      asking?.throwIfAborted();
      const nowMs = clock.monotonicMs();
      const { wanted, brokers, controllers } = cluster.replicaCounts();
      let cause = "the cluster is starting";
      let waitMs = pollMs;
      try {
        if (brokers > 0) {
          await node.client();
          const known = topicOf(name);
          if (known !== undefined && known.topicId === createdId) return { ...known, isNew: true };
          const isTakenByAnother = createdMs >= startMs && createdId === undefined;
          if (known !== undefined && (asking === undefined || isTakenByAnother)) return known;
          const isComplete = brokers >= Math.min(wanted, controllers) || nowMs - startMs >= registrationMs;
          if (isComplete && nowMs - createdMs >= retryMs) {
            if (brokers < wanted && known === undefined) await cluster.growLater(name, node.signal);
            createdId = (await this.#create(name, partitions, config)) ?? createdId;
            createdMs = clock.monotonicMs();
            continue;
          }
        }
      } catch (error) {
        if (node.signal.aborted || !isTransient(error)) throw error;
        cause = error.message;
        waitMs = retryMs;
      }
      if (nowMs - warnedMs >= warningIntervalMs) {
        warnedMs = nowMs;
        logger.warn("gateway clients are waiting for their topic", { topic: name, cause });
      }
      await sleep(clock, waitMs, node.signal);
    }
  }

  /**
   * Asks the controller to create a topic.
   * @returns its id, or undefined if it already exists.
   */
  async #create(name: string, partitions: number, given: TopicSpec["config"]): Promise<TopicId | undefined> {
    const { ports } = this.#options;
    const config = given ?? (await this.#defaultConfigOf(name));
    const spec: TopicSpec = { name, partitions, config };
    const result = Promise.withResolvers<Outcome<TopicSummary>>();
    this.#creations.add({ spec, result });
    if (!this.#isCreating) void this.#createAll();
    const outcome = await result.promise;
    if (outcome.kind === "ok") {
      const { topicId, replicationFactor } = outcome.value;
      ports.logger.info("created a topic for gateway clients", { topic: name, replicationFactor });
      return topicId;
    }
    const { code, message } = outcome.failure;
    if (code !== "TOPIC_ALREADY_EXISTS") throw new ClusterError(code, `cannot create topic ${name}: ${message}`);
    return undefined;
  }

  /**
   * The default config of a topic that a gateway creates. Topics from `gateway.routes` and topics for jobs hold
   * what an operator chose to keep, so they get no retention limit of their own.
   */
  async #defaultConfigOf(name: string): Promise<TopicSpec["config"]> {
    const { cluster } = this.#options;
    const isTransientTopic = name === "nats" || name === "redis" || name === zeromqRepliesTopic;
    const config = { "max.message.bytes": busMessageBytesMax, ...(isTransientTopic && transientTopicConfig) };
    const defaults = { ...cluster.topicDefaults(), ...config };
    const isChosen = Number(defaults["retention.bytes"]) >= 0 || defaults["retention.ms"] === -1;
    if (isChosen || !(isTransientTopic || name === "mqtt" || name === "zeromq")) return config;
    const freeBytes = Math.min(await cluster.freeDiskBytes(), Number.MAX_SAFE_INTEGER);
    const bytes = Math.max(1, Math.floor((freeBytes * busDiskShare) / busRetentionBytesMin)) * busRetentionBytesMin;
    // Retention deletes whole segments.
    const isCoarse = Number(defaults["segment.bytes"]) > bytes / 8;
    const limit = { "retention.bytes": bytes, "retention.bytes.default": bytes };
    return { ...config, ...limit, ...(isCoarse && { "segment.bytes": bytes / 8 }) };
  }

  async #createAll(): Promise<void> {
    const { node } = this.#options;
    this.#isCreating = true;
    while (this.#creations.size > 0) {
      // The controller rejects a name that is in a request twice.
      const byName = new Map<string, Creation>();
      for (const creation of this.#creations) {
        if (byName.size === topicsPerRequestMax) break;
        if (byName.has(creation.spec.name)) continue;
        byName.set(creation.spec.name, creation);
        this.#creations.delete(creation);
      }
      const batch = [...byName.values()];
      try {
        const specs = batch.map(({ spec }) => spec);
        const outcomes = await (await node.client()).admin.createTopics(specs, { signal: node.signal });
        for (const [at, outcome] of outcomes.entries()) batch[at]?.result.resolve(outcome);
      } catch (error) {
        for (const { result } of batch) result.reject(error);
      }
    }
    this.#isCreating = false;
  }
}

/** Whether a failed topic creation is worth retrying, as when every broker is still fenced and can take no replica. */
function isTransient(error: unknown): error is ClusterError {
  if (!(error instanceof ClusterError)) return false;
  return error.retriable || ["INVALID_REPLICATION_FACTOR", "BROKER_NOT_AVAILABLE"].includes(error.code);
}
