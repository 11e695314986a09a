// Asks each MQTT node for the first offset that its persistent sessions still need, before retention deletes
// records. The offsets that the nodes store in the catalog (session-holds.ts) lag behind: a client may just have
// disconnected or reconnected.

import { type UnreadQuery, unreadOffsetService } from "@varve/api";
import {
  ClusterError,
  decodeUtf8,
  encodeJson,
  type Failure,
  failureOf,
  type NodeId,
  type Offset,
  offsetZero,
} from "@varve/model";
import { attempt } from "../../calls/attempt.ts";
import type { BrokerContext } from "../../context.ts";

/** Every topic's retention waits for a query, so a node that does not respond must delay it only briefly. */
const queryTimeoutMs = 2_000;
const retryAfterMs = 10_000;
/**
 * How long retention waits for fenced nodes while no other node serves MQTT. They may be the only MQTT nodes, and
 * about to start, or MQTT may be turned off for good.
 */
const fencedWaitMs = 600_000;

/** The first offset that a partition must keep for MQTT sessions. */
export type SessionLimit =
  /** The sessions of this node need the records. */
  | { readonly offset: Offset; readonly nodeId: NodeId }
  /** What the sessions need is unknown until `source`, a node or a topic, is available. */
  | { readonly offset: Offset; readonly nodeId: undefined; readonly source: string; readonly failure: Failure };

export class SessionQueries {
  readonly #broker: BrokerContext;
  readonly #signal: AbortSignal;
  /** The last query that failed. Its node is not asked again for a while. */
  #outage: { readonly nodeId: NodeId; readonly limit: SessionLimit; readonly untilMs: number } | undefined;
  /** The monotonic time since which queries have found a fenced node, and no node that serves MQTT. */
  #unservedSinceMs: number | undefined;

  constructor(broker: BrokerContext, signal: AbortSignal) {
    this.#broker = broker;
    this.#signal = signal;
  }

  /** Returns the limits below `query.wanted` of this node and of those that are not fenced. Never rejects. */
  async limitsOf(query: UnreadQuery): Promise<SessionLimit[]> {
    const { nodeId: ownId, clock, metadata } = this.#broker;
    const { brokers } = metadata.image;
    const others = [...brokers.keys()].filter((nodeId) => nodeId !== ownId);
    const fenced = others.filter((nodeId) => brokers.get(nodeId)!.isFenced);
    const asked = [ownId, ...others.filter((nodeId) => !fenced.includes(nodeId))];
    const outage = this.#outage;
    if (outage !== undefined && asked.includes(outage.nodeId) && clock.monotonicMs() < outage.untilMs)
      return [outage.limit];
    const responses = await Promise.all(asked.map((nodeId) => this.#ask(nodeId, query)));
    const limits = responses.filter((limit) => limit !== undefined);
    if (limits.length === 0 && fenced.length > 0) return this.#waitForFenced(fenced[0]!);
    this.#unservedSinceMs = undefined;
    return limits.filter(({ offset }) => offset < query.wanted);
  }

  #waitForFenced(nodeId: NodeId): SessionLimit[] {
    const nowMs = this.#broker.clock.monotonicMs();
    this.#unservedSinceMs ??= nowMs;
    if (nowMs - this.#unservedSinceMs >= fencedWaitMs) return [];
    const failure: Failure = { code: "BROKER_NOT_AVAILABLE", message: "no running node serves MQTT" };
    return [{ offset: offsetZero, nodeId: undefined, source: `node ${nodeId}`, failure }];
  }

  /** @returns undefined if the node is not configured for MQTT. */
  async #ask(nodeId: NodeId, query: UnreadQuery): Promise<SessionLimit | undefined> {
    const { clock, callGateway } = this.#broker;
    const request = encodeJson(query);
    try {
      const call = async (signal: AbortSignal) => callGateway?.(nodeId, unreadOffsetService, request, signal);
      const response = await attempt(clock, queryTimeoutMs, this.#signal, call);
      if (response === undefined) return undefined;
      const offset = Number(decodeUtf8(response));
      if (!Number.isSafeInteger(offset)) throw new ClusterError("INVALID_REQUEST", "the response is not an offset");
      return { offset: offset as Offset, nodeId };
    } catch (error) {
      const limit = { offset: offsetZero, nodeId: undefined, source: `node ${nodeId}`, failure: failureOf(error) };
      this.#outage = { nodeId, limit, untilMs: clock.monotonicMs() + retryAfterMs };
      return limit;
    }
  }
}
