// Keeps retention from deleting records that an offline MQTT session needs, but that its node has not read for
// lack of memory or time. The MQTT nodes store these offsets (holds) in the catalog, and are asked for newer ones.

import { type CatalogApi, listSessionHolds, type SessionHold } from "@varve/api";
import { topicByName } from "@varve/metadata";
import {
  catalogTopicName,
  commandAdvice,
  type Failure,
  failureOf,
  type NodeId,
  type Offset,
  offsetZero,
  parseRoute,
} from "@varve/model";
import type { Partition } from "@varve/partition";
import { attempt } from "../../calls/attempt.ts";
import type { BrokerContext } from "../../context.ts";
import type { LocalFinding } from "../../health-sources.ts";
import { type SessionLimit, SessionQueries } from "./session-queries.ts";

/**
 * The name of the MQTT gateway's own topic. Every subscription reads it, so no MQTT session needs any record while
 * this topic does not exist.
 */
const mqttTopicName = "mqtt";
/** How long the MQTT sessions' holds are cached. One read of the catalog serves all partitions for this long. */
const freshMs = 1_000;
/**
 * The timeout for reading the MQTT sessions' holds. Every topic's retention waits for the read, so an outage
 * of the catalog must delay it only briefly.
 */
const readTimeoutMs = 2_000;
const retryAfterMs = 10_000;

/** Returns the phrase by which a warning names a node's offline MQTT sessions, after the words "keeps records for". */
export function waitingSessionsText(nodeId: NodeId): string {
  return `absent MQTT sessions that node ${nodeId} has yet to read for`;
}

export function waitingSessionsAdvice(nodeId: NodeId, topicName: string): string {
  const strict = commandAdvice("topic alter", topicName, "--set", "retention.strict=true");
  return `give node ${nodeId} more memory, or start an MQTT node; ${strict} lets a retention that you have set end those sessions`;
}

export class SessionHolds {
  readonly #broker: BrokerContext;
  readonly #catalog: CatalogApi;
  readonly #signal: AbortSignal;
  readonly #queries: SessionQueries;
  /** The offsets that offline MQTT sessions keep from retention, as of the last successful read of them. */
  #holds: readonly SessionHold[] = [];
  /** The error of the last attempt to read from the catalog which offsets MQTT sessions need, if it failed. */
  #failure: Failure | undefined;
  #reading: Promise<void> | undefined;
  #nextReadAtMs = Number.NEGATIVE_INFINITY;
  /**
   * The partitions whose retention was held back by MQTT sessions at its last check, each with the log start that
   * retention wanted.
   */
  readonly #overdue = new Map<Partition, Offset>();

  constructor(broker: BrokerContext, catalog: CatalogApi, signal: AbortSignal) {
    this.#broker = broker;
    this.#catalog = catalog;
    this.#signal = signal;
    this.#queries = new SessionQueries(broker, signal);
  }

  get mayExist(): boolean {
    const { image } = this.#broker.metadata;
    return [mqttTopicName, catalogTopicName].every((name) => topicByName(image, name) !== undefined);
  }

  /** The lowest offset that an offline MQTT session needs in the partition, if it is below `wanted`. Never rejects. */
  async limitOf(partition: Partition, wanted: Offset): Promise<SessionLimit | undefined> {
    if (!this.mayExist || wanted <= partition.history.logStart) return undefined;
    if (this.#broker.clock.monotonicMs() >= this.#nextReadAtMs) {
      this.#reading ??= this.#read();
      // During an outage, neither retention nor health waits for the next attempt.
      if (this.#failure === undefined) await this.#reading;
    }
    const { topicName, id } = partition;
    const isMqttTopic = this.#isMqttTopic(topicName);
    if (this.#failure !== undefined && isMqttTopic)
      return { offset: offsetZero, nodeId: undefined, source: catalogTopicName, failure: this.#failure };
    let lowest: SessionLimit | undefined;
    for (const { nodeId, offsets } of this.#holds) {
      if (!offsets.has(topicName)) continue;
      const offset = (offsets.get(topicName)![id.partition] ?? 0) as Offset;
      if (offset < (lowest?.offset ?? wanted)) lowest = { offset, nodeId };
    }
    const end = lowest?.offset ?? wanted;
    if (!isMqttTopic || end <= partition.history.logStart) return lowest;
    for (const limit of await this.#queries.limitsOf({ topic: topicName, partition: id.partition, wanted: end }))
      if (limit.offset < (lowest?.offset ?? wanted)) lowest = limit;
    return lowest;
  }

  /**
   * Notes, for health findings, that MQTT sessions have kept retention from reaching the offset `wanted`. Pass
   * undefined if they have not.
   */
  noteOverdue(partition: Partition, wanted: Offset | undefined): void {
    if (wanted === undefined || partition.role !== "leader") this.#overdue.delete(partition);
    else this.#overdue.set(partition, wanted);
  }

  async findings(): Promise<LocalFinding[]> {
    const findings: LocalFinding[] = [];
    for (const [partition, wanted] of [...this.#overdue]) {
      const { topicName, id, log, role } = partition;
      const limit = role === "leader" ? await this.limitOf(partition, wanted) : undefined;
      if (limit === undefined) {
        this.#overdue.delete(partition);
        continue;
      }
      const { nodeId } = limit;
      const keeps = `${topicName}-${id.partition} (${log.byteLength} bytes) keeps records beyond its retention`;
      findings.push({
        kind: "session-retention-overdue",
        severity: "warning",
        what:
          nodeId === undefined
            ? `${keeps}, since it cannot learn which of them absent MQTT sessions need: ${limit.failure.message}`
            : `${keeps} for ${waitingSessionsText(nodeId)}`,
        next:
          nodeId === undefined
            ? `retention resumes when ${limit.source} is available`
            : waitingSessionsAdvice(nodeId, topicName),
        resources: [{ type: "topic", name: topicName }],
      });
    }
    return findings;
  }

  async #read(): Promise<void> {
    const { clock } = this.#broker;
    try {
      const list = (signal: AbortSignal) => listSessionHolds(this.#catalog, signal);
      this.#holds = await attempt(clock, readTimeoutMs, this.#signal, list);
      this.#failure = undefined;
    } catch (error) {
      this.#failure = failureOf(error);
    }
    this.#nextReadAtMs = clock.monotonicMs() + (this.#failure === undefined ? freshMs : retryAfterMs);
    this.#reading = undefined;
  }

  #isMqttTopic(name: string): boolean {
    const routes = this.#broker.settings["gateway.routes"].map(parseRoute);
    return name === mqttTopicName || routes.some((route) => typeof route !== "string" && route.topic === name);
  }
}
