// The connections of a Kafka client that has fixed API versions, and treats every error code as a failure.

import { ClusterError, errorName } from "@varve/model";
import type { Clock, Hashing, TcpNetwork } from "@varve/runtime";
import { saslClient } from "@varve/security";
import { type Decoded, schemas } from "@varve/transport-kafka";
import { connectWire, type WireClient } from "../../support/clients/wire-client.ts";
import { type Login, simulatedHashing } from "../security/plan.ts";

export const kafkaPort = 9092;
export const requestTimeoutMs = 3_000;

const versions = {
  SaslHandshake: 1,
  SaslAuthenticate: 1,
  Metadata: 8,
  FindCoordinator: 2,
  InitProducerId: 1,
  AddPartitionsToTxn: 1,
  Produce: 7,
  EndTxn: 1,
  Fetch: 11,
  OffsetForLeaderEpoch: 3,
  OffsetCommit: 7,
  OffsetFetch: 5,
  DescribeQuorum: 0,
} as const;

interface KafkaPorts {
  readonly tcp: TcpNetwork;
  readonly clock: Clock;
  /** For a real node. */
  readonly hashing?: Hashing | undefined;
}

export class KafkaConnections implements Disposable {
  readonly #ports: KafkaPorts;
  readonly #login: Login | undefined;
  readonly #open = new Map<string, WireClient>();

  constructor(ports: KafkaPorts, login?: Login) {
    this.#ports = ports;
    this.#login = login;
  }

  [Symbol.dispose](): void {
    for (const connection of this.#open.values()) connection[Symbol.dispose]();
  }

  /** Calls must not overlap. @throws {ClusterError} for any error code in the response. */
  async call<Api extends keyof typeof versions>(
    address: string,
    api: Api,
    request: object,
  ): Promise<Decoded<(typeof schemas)[Api]["response"]>> {
    const { tcp, clock } = this.#ports;
    const timeout = new AbortController();
    const timer = clock.setTimer(requestTimeoutMs, () => {
      timeout.abort();
      this.#open.get(address)?.[Symbol.dispose]();
    });
    try {
      if (!this.#open.has(address)) {
        this.#open.set(address, await connectWire(tcp, address, timeout.signal).catch(unreachable));
        if (this.#login !== undefined) await this.#logIn(address, this.#login);
      }
      const response = await this.#open.get(address)!.call(schemas[api], versions[api], request);
      const code = firstErrorCode(response);
      if (code !== 0) throw new ClusterError(errorName(code), `${api} failed with ${errorName(code)}`);
      return response;
    } finally {
      timer.cancel();
    }
  }

  async leaderOf(bootstrap: string, name: string, partition: number): Promise<{ address: string; epoch: number }> {
    const { topics, brokers } = await this.call(bootstrap, "Metadata", {
      topics: [{ name }],
      allowAutoTopicCreation: false,
    });
    const { leaderId, leaderEpoch } = topics[0]!.partitions.find(({ partitionIndex }) => partitionIndex === partition)!;
    const { host, port } = brokers.find(({ nodeId }) => nodeId === leaderId) ?? unreachable();
    return { address: `${host}:${port}`, epoch: leaderEpoch };
  }

  async coordinatorOf(bootstrap: string, type: "group" | "transaction", key: string): Promise<string> {
    const { host, port } = await this.call(bootstrap, "FindCoordinator", { key, keyType: type === "group" ? 0 : 1 });
    return `${host}:${port}`;
  }

  async #logIn(address: string, { username, password }: Login): Promise<void> {
    const mechanism = "SCRAM-SHA-256";
    await this.call(address, "SaslHandshake", { mechanism });
    const exchange = saslClient(this.#ports.hashing ?? simulatedHashing, { mechanism, username, password }, "nonce");
    for (let next = await exchange.next(); !next.done;) {
      const { authBytes } = await this.call(address, "SaslAuthenticate", { authBytes: next.value });
      next = await exchange.next(authBytes);
    }
  }
}

function unreachable(): never {
  throw new ClusterError("NETWORK_EXCEPTION", "cannot connect");
}

function firstErrorCode(value: unknown): number {
  if (typeof value !== "object" || value === null) return 0;
  const codes = Object.entries(value).map(([name, field]) =>
    /errorCode$/i.test(name) ? field : firstErrorCode(field),
  );
  return codes.find((code) => code !== 0) ?? 0;
}
