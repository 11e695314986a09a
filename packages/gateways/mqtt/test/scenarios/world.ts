// A cluster that serves MQTT, and clients that send and expect single packets.

import type { ServerConfig } from "@varve/model";
import type { TcpSocket } from "@varve/runtime";
import { noFaults, type World } from "@varve/sim";
import {
  generate,
  type IConnackPacket,
  type IConnectPacket,
  type IPublishPacket,
  type ISubscription,
  type Packet,
  parser,
  type QoS,
} from "mqtt-packet";
import { expect } from "vitest";
import { inPlannedCluster, type SmallCluster, settings } from "../../../../../test/sim/scenarios/small-world.ts";
import { bothRoles, planServers, type Roles } from "../../../../../test/sim/server-plans.ts";
import type { SupervisedServer } from "../../../../../test/sim/supervised-server.ts";

type PacketOf<Command extends Packet["cmd"]> = Extract<Packet, { cmd: Command }>;
export type ConnectOptions = Partial<IConnectPacket>;

/** A session of MQTT 5 that outlives its connection by an hour. */
export const persistent = { clean: false, properties: { sessionExpiryInterval: 3_600 } } satisfies ConnectOptions;

export function willOf(topic: string, willDelayInterval = 0): ConnectOptions {
  return { will: { topic, payload: Buffer.from("offline"), qos: 1, retain: true, properties: { willDelayInterval } } };
}

export class RawClient {
  /** Received, and not yet taken by `next`. */
  readonly packets: Packet[] = [];
  isClosed = false;
  socket!: TcpSocket;
  connack!: IConnackPacket;
  readonly #world: World;
  readonly #version: 3 | 4 | 5;
  #lastId = 1_000;

  constructor(world: World, version: 3 | 4 | 5) {
    this.#world = world;
    this.#version = version;
  }

  send(...packets: readonly Packet[]): void {
    const protocolVersion = this.#version;
    this.socket.write(
      packets.map((packet) => generate(packet, { protocolVersion })),
      () => {},
    );
  }

  /** The next packet, which must be of this type. */
  async next<Command extends Packet["cmd"]>(cmd: Command): Promise<PacketOf<Command>> {
    await this.#world.runUntil(() => this.packets.length > 0 || this.isClosed, 60_000);
    expect(this.packets[0]).toMatchObject({ cmd });
    return this.packets.shift() as PacketOf<Command>;
  }

  async subscribe(topic: string, qos: QoS, options: Partial<ISubscription> = {}, subscriptionIdentifier?: number) {
    const properties = subscriptionIdentifier === undefined ? {} : { subscriptionIdentifier };
    this.send({ cmd: "subscribe", messageId: 1, subscriptions: [{ topic, qos, ...options }], properties });
    return (await this.next("suback")).granted[0];
  }

  /** Waits for the acks. @returns the reason code. */
  async publish(topic: string, payload: string, qos: QoS = 1, more: Partial<IPublishPacket> = {}): Promise<number> {
    const messageId = ++this.#lastId;
    this.send(publishOf(topic, payload, qos, messageId, more));
    if (qos === 0) return 0;
    const { reasonCode = 0 } = await this.next(qos === 1 ? "puback" : "pubrec");
    if (qos === 1 || reasonCode >= 0x80) return reasonCode;
    this.send({ cmd: "pubrel", messageId });
    return (await this.next("pubcomp")).reasonCode ?? 0;
  }

  /** Acknowledges messages until none has come for a while. @returns their payloads. */
  async receiveAll(quietMs = 300): Promise<string[]> {
    const payloads: string[] = [];
    for (await this.#world.runFor(quietMs); this.packets.length > 0; await this.#world.runFor(quietMs)) {
      for (const packet of this.packets.splice(0)) {
        const { messageId = 0 } = packet;
        if (packet.cmd === "pubrel") this.send({ cmd: "pubcomp", messageId });
        else if (packet.cmd !== "publish") throw new Error(`unexpected ${packet.cmd}`);
        else if (payloads.push(String(packet.payload)) && packet.qos > 0)
          this.send({ cmd: packet.qos === 1 ? "puback" : "pubrec", messageId });
      }
    }
    return payloads;
  }

  /** Waits until the server closes. @returns the reason code of its DISCONNECT, if it sent one. */
  async closed(): Promise<number | undefined> {
    await this.#world.runUntil(() => this.isClosed, 60_000);
    return this.packets.find((packet) => packet.cmd === "disconnect")?.reasonCode;
  }

  async disconnect(): Promise<void> {
    this.send({ cmd: "disconnect" });
    await this.closed();
  }
}

export function publishOf(topic: string, payload: string, qos: QoS, messageId: number, more = {}): IPublishPacket {
  return { cmd: "publish", topic, payload, qos, messageId, retain: false, dup: false, ...more };
}

export interface MqttCluster extends SmallCluster {
  /** Sends CONNECT, by default for a clean session of MQTT 5, and does not wait for CONNACK. */
  dial(server: SupervisedServer, clientId: string, options?: ConnectOptions): Promise<RawClient>;
  connect(server: SupervisedServer, clientId: string, options?: ConnectOptions): Promise<RawClient>;
  /** The leader of the topic's first partition, then the other servers. */
  byLeadership(topic: string): readonly [SupervisedServer, SupervisedServer, SupervisedServer];
  /** The values in the topic `mqtt` that have this key. */
  stored(key: string): Promise<string[]>;
}

export function inMqttCluster(
  { nodes = 3, config = {} }: { readonly nodes?: number; readonly config?: Partial<ServerConfig> },
  scenario: (cluster: MqttCluster) => Promise<void>,
): Promise<void> {
  const shape: readonly Roles[] = Array.from({ length: nodes }, () => bothRoles);
  const plans = planServers(shape, "dmFydmUtc21hbGwtd29ybA", () => ({ ...settings, ...config })).map((plan) => ({
    ...plan,
    config: { ...plan.config, "mqtt.listener": `${plan.name}:1883` },
  }));
  return inPlannedCluster(1, plans, noFaults, async (small) => {
    const { world, observer, servers, varve } = small;
    const { tcp } = world.node("devices").ports;
    const dial: MqttCluster["dial"] = async (server, clientId, options = {}) => {
      const { protocolVersion = 5 } = options;
      const client = new RawClient(world, protocolVersion);
      const packets = parser({ protocolVersion }).on("packet", (packet) => client.packets.push(packet));
      const events = {
        data: (chunk: Uint8Array) => void packets.parse(Buffer.from(chunk)),
        closed: () => {
          client.isClosed = true;
        },
      };
      client.socket = await world.run(tcp.connect(`${server.name}:1883`, events, new AbortController().signal));
      client.send({ cmd: "connect", clientId, clean: true, keepalive: 0, ...options, protocolVersion });
      return client;
    };
    await scenario({
      ...small,
      dial,
      async connect(server, clientId, options) {
        const client = await dial(server, clientId, options);
        client.connack = await client.next("connack");
        expect(client.connack.reasonCode ?? client.connack.returnCode, client.connack.properties?.reasonString).toBe(0);
        return client;
      },
      byLeadership(topic) {
        const leader = observer.server(observer.topic(topic)!.partitions.get(0)!.leader!)!;
        const [second, third] = servers.filter((server) => server !== leader);
        return [leader, second!, third!];
      },
      async stored(key) {
        const records = await world.run(Array.fromAsync(varve.consume("mqtt", { from: "earliest", until: "end" })));
        const text = (bytes: Uint8Array | null) => Buffer.from(bytes ?? []).toString();
        return records.filter((record) => text(record.key) === key).map(({ value }) => text(value));
      },
    });
    expect(small.serverErrors).toEqual([]);
  });
}

export const numbers = (from: number, to: number) => Array.from({ length: to - from }, (_, at) => String(from + at));

export const onOneNode = (scenario: (cluster: MqttCluster, node: SupervisedServer) => Promise<void>) =>
  inMqttCluster({ nodes: 1 }, (cluster) => scenario(cluster, cluster.servers[0]!));

/** Creates the topic. `other` and `third` do not lead it. */
export const onThreeNodes = (
  scenario: (cluster: MqttCluster, ...nodes: ReturnType<MqttCluster["byLeadership"]>) => Promise<void>,
) =>
  inMqttCluster({}, async (cluster) => {
    const first = await cluster.connect(cluster.servers[0]!, "first");
    await first.publish("first", "");
    await first.disconnect();
    await cluster.awaitHealthy();
    await scenario(cluster, ...cluster.byLeadership("mqtt"));
  });

export function closeCount(server: SupervisedServer, reason: string): number | undefined {
  return server.ports!.metrics.value("varve_protocol_closed_connections_total", { protocol: "mqtt", reason });
}
