// Finds out whether a topic has a server, for the error of a request that is about to time out.

import { ClusterError, toFailure } from "@varve/model";
import type { ClientContext } from "../../connection/client-context.ts";
import { TopicAdmin } from "../../log/admin/topic-admin.ts";
import { QueueAdmin } from "../admin/queue-admin.ts";
import { serveGroupOf } from "./request-protocol.ts";

/**
 * How long before a request's deadline the client checks whether any server is running, so that the
 * timeout error can say so without being late.
 */
export const probeLeadMs = 1_000;
/**
 * How long to wait after an ACL has denied the check for a running `serve` worker, before checking
 * again. Each denial adds to the audit log.
 */
const deniedRetryMs = 600_000;
/**
 * The most active queues that are searched for a `serve` worker with a custom group id, to explain a
 * request's timeout. With more queues, the error gives only general advice.
 */
const queuesMax = 32;
const unknown = "check that a server is running";

/**
 * Checks whether any `serve` worker handles a topic's requests, to explain a timeout. Many requests
 * time out together, so only one check runs at a time, and its result is reused for a second.
 */
export class ServerProbe {
  /**
   * The hint to append to a request's timeout error. It says whether the latest check found a `serve`
   * worker for the topic.
   */
  finding: string = unknown;
  readonly #context: ClientContext;
  readonly #topic: string;
  readonly #signal: AbortSignal;
  /**
   * When the client may next check whether a `serve` worker is running, on the monotonic clock.
   * Infinity during a check.
   */
  #nextMs = Number.NEGATIVE_INFINITY;

  constructor(context: ClientContext, topic: string, signal: AbortSignal) {
    this.#context = context;
    this.#topic = topic;
    this.#signal = signal;
  }

  /**
   * Checks whether a `serve` worker is running, and updates the hint for timeout errors (`finding`).
   * Does nothing if a check is running or recent. Never rejects.
   */
  async refresh(): Promise<void> {
    const { clock } = this.#context.ports;
    const startMs = clock.monotonicMs();
    if (startMs < this.#nextMs) return;
    // The old finding serves other requests meanwhile, unless it is stale.
    if (startMs > this.#nextMs + probeLeadMs) this.finding = unknown;
    this.#nextMs = Number.POSITIVE_INFINITY;
    let retryMs = probeLeadMs;
    try {
      this.finding = await this.#find();
    } catch (error) {
      this.finding = unknown;
      if (toFailure(error).code === "GROUP_AUTHORIZATION_FAILED") retryMs = deniedRetryMs;
    }
    this.#nextMs = clock.monotonicMs() + retryMs;
  }

  async #find(): Promise<string> {
    const queues = new QueueAdmin(this.#context, new TopicAdmin(this.#context));
    const options = { signal: this.#signal };
    const isServing = async (groupId: string) => {
      try {
        return (await queues.describe(groupId, options)).members.some(({ topicNames }) =>
          topicNames.includes(this.#topic),
        );
      } catch (error) {
        if (error instanceof ClusterError && error.code === "GROUP_ID_NOT_FOUND") return false;
        throw error;
      }
    };
    const silent = (groupId: string) => `queue ${groupId} has a worker for this topic, but no reply came`;
    // A user who may not see the default group fails here, instead of finding no server in a filtered list.
    const usual = serveGroupOf(this.#topic);
    if (await isServing(usual)) return silent(usual);
    const active = (await queues.list(options)).filter(({ memberCount }) => memberCount > 0);
    if (active.length > queuesMax) return unknown;
    for (const { groupId } of active) if (await isServing(groupId)) return silent(groupId);
    return `no server is running, in any queue that this client may see; start one with varve.serve("${this.#topic}", handler)`;
  }
}
