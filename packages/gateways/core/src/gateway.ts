// A node's gateway: gives each authenticated caller an SDK client that acts as that caller.

import { ClusterError, connect } from "@varve/client";
import { type NodeId, topicNameProblem } from "@varve/model";
import { sleep } from "@varve/runtime";
import type { Principal } from "@varve/security";
import { type ClientLease, ClientPool } from "./client-pool.ts";
import { gatewayRequestMs } from "./limits.ts";
import type { GatewayOptions, GatewayPorts, KnownTopic } from "./options.ts";
import { Subscriptions } from "./subscriptions/subscriptions.ts";

/** Long enough for a topic that was just created through another node to arrive here. */
const unknownTopicMs = 200;
const unknownTopicPollMs = 20;
/** Short, so that all nodes soon map a key to the same partition after partitions are added. */
const metadataMaxAgeMs = 2_000;

export class Gateway {
  readonly ports: GatewayPorts;
  readonly nodeId: NodeId;
  readonly subscriptions: Subscriptions;
  readonly #topicOf: GatewayOptions["topicOf"];
  readonly #pool: ClientPool;

  constructor({ ports, nodeId, bootstrap, networkOf, topicOf, catalog }: GatewayOptions) {
    const { clock, entropy, compression, hashing } = ports;
    this.ports = ports;
    this.nodeId = nodeId;
    this.#topicOf = topicOf;
    this.#pool = new ClientPool(clock, (principal) =>
      connect(bootstrap, {
        ports: { clock, entropy, compression, hashing, network: networkOf(principal) },
        requestTimeoutMs: gatewayRequestMs,
        metadataMaxAgeMs,
        unknownTopicMs,
        onWarning: (reason) => ports.logger.warn("a gateway client is waiting", { reason }),
      }),
    );
    this.subscriptions = new Subscriptions({ gateway: this, topicOf, catalog });
    ports.metrics.gauge(
      { name: "varve_gateway_clients", help: "SDK clients that act for the gateway's callers." },
      () => this.#pool.size,
    );
  }

  /**
   * The brokers apply the principal's ACLs and quotas to the client. They do not know when its login
   * expires, so release the lease when its session ends.
   * @throws {ClusterError} THROTTLING_QUOTA_EXCEEDED if the caller's share of the clients is in use; as `connect`.
   */
  acquire(principal: Principal): Promise<ClientLease> {
    return this.#pool.acquire(principal);
  }

  /**
   * Looks a topic up without a request. Check the caller's permission first.
   * @throws {ClusterError} INVALID_TOPIC_EXCEPTION, UNKNOWN_TOPIC_OR_PARTITION
   */
  async topic(name: string): Promise<KnownTopic> {
    for (let waitedMs = 0; ; waitedMs += unknownTopicPollMs) {
      const topic = this.#topicOf(name);
      if (topic !== undefined) return topic;
      const problem = topicNameProblem(name);
      if (problem !== undefined) throw new ClusterError("INVALID_TOPIC_EXCEPTION", `the topic name ${problem}`);
      if (waitedMs >= unknownTopicMs)
        throw new ClusterError("UNKNOWN_TOPIC_OR_PARTITION", `topic ${name} does not exist`);
      await sleep(this.ports.clock, unknownTopicPollMs);
    }
  }

  /** Closes all clients. Their unacknowledged records fail. */
  close(): Promise<void> {
    this.subscriptions.close();
    return this.#pool.close();
  }
}
