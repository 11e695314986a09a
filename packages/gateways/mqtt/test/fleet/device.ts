// An MQTT client with a persistent session that follows the specification's retry rules, on the
// runtime's ports. It reconnects to a random node whenever its connection fails.

import { sleep, type TcpSocket } from "@varve/runtime";
import { generate, type IPublishPacket, type Packet, parser } from "mqtt-packet";
import { connectToAnyNode, type FleetPorts } from "../../../../../test/support/protocols/fleet.ts";

export interface DeviceOptions {
  readonly clientId: string;
  readonly version: 4 | 5;
  readonly subscription?: { readonly topic: string; readonly qos: 1 | 2 };
  readonly will?: { readonly topic: string; readonly payload: string };
  readonly receiveMax?: number;
  connected?(sessionPresent: boolean): void;
  /** Once per QoS 2 message, and once per arrival otherwise. */
  received?(topic: string, payload: string): void;
}

interface Outgoing {
  readonly packet: IPublishPacket;
  readonly settled: (isAcked: boolean) => void;
  isReleased: boolean;
  wasSent: boolean;
}

const pingMs = 1_000;
/** Without a packet for this long, the device tries another node. */
const silenceMs = 6_000;
const reconnectMs = 200;
const neverExpires = 0xffff_ffff;
/** Small, so that ids are reused often. */
const packetIdMax = 12;
const subscribeId = 100;

export class Device {
  isConnected = false;
  isSubscribed = false;
  readonly #ports: FleetPorts;
  readonly #options: DeviceOptions;
  /** In the order sent. */
  readonly #outgoing = new Map<number, Outgoing>();
  /** QoS 2 messages that wait for their PUBREL. */
  readonly #unreleased = new Set<number>();
  readonly #abandoned: TcpSocket[] = [];
  #socket: TcpSocket | undefined;
  #lastId = 0;
  #heardMs = 0;
  #isStopped = false;

  constructor(ports: FleetPorts, options: DeviceOptions) {
    this.#ports = ports;
    this.#options = options;
  }

  get inFlight(): number {
    return this.#outgoing.size;
  }

  /** Keeps a connection until `stop`. */
  async run(): Promise<void> {
    const { clock } = this.#ports;
    for (let pingedMs = 0; !this.#isStopped; await sleep(clock, reconnectMs)) {
      if (this.#socket === undefined) await this.#connect();
      else if (clock.monotonicMs() - this.#heardMs > silenceMs) this.leave("abandon");
      else if (this.isConnected && clock.monotonicMs() - pingedMs >= pingMs) {
        pingedMs = clock.monotonicMs();
        this.#send({ cmd: "pingreq" });
      }
    }
    this.leave("reset");
    for (const socket of this.#abandoned) socket.destroy();
  }

  /** Drops the connection without a DISCONNECT, and makes no other. */
  stop(): void {
    this.#isStopped = true;
  }

  /** "abandon" leaves the socket open, so that the next connection takes the session over. */
  leave(how: "disconnect" | "reset" | "abandon"): void {
    const socket = this.#socket;
    if (how === "disconnect" && this.isConnected) this.#send({ cmd: "disconnect" });
    this.#socket = undefined;
    this.isConnected = false;
    if (socket === undefined) return;
    if (how === "abandon") this.#abandoned.push(socket);
    else if (how === "reset") socket.destroy();
    else socket.end();
  }

  /** At most half of `packetIdMax` may be in flight. @param settled gets false if the broker rejects it. */
  publish(topic: string, payload: string, qos: 1 | 2, retain: boolean, settled: (isAcked: boolean) => void): void {
    do this.#lastId = (this.#lastId % packetIdMax) + 1;
    while (this.#outgoing.has(this.#lastId));
    const packet: IPublishPacket = { cmd: "publish", topic, payload, qos, retain, dup: false, messageId: this.#lastId };
    const outgoing = { packet, settled, isReleased: false, wasSent: false };
    this.#outgoing.set(this.#lastId, outgoing);
    if (this.isConnected) this.#transmit(outgoing);
  }

  async #connect(): Promise<void> {
    const { clock } = this.#ports;
    const { clientId, version, will, receiveMax = 100 } = this.#options;
    const packets = parser({ protocolVersion: version });
    let socket: TcpSocket | undefined;
    packets.on("packet", (packet) => socket === this.#socket && this.#handle(packet));
    const events = {
      data: (chunk: Uint8Array) => void packets.parse(Buffer.from(chunk)),
      closed: () => socket === this.#socket && this.leave("reset"),
    };
    socket = await connectToAnyNode(this.#ports, "mqtt", events);
    this.#socket = socket;
    this.#heardMs = clock.monotonicMs();
    this.#send({
      cmd: "connect",
      protocolVersion: version,
      clientId,
      clean: false,
      keepalive: 10,
      ...(will && { will: { topic: will.topic, payload: Buffer.from(will.payload), qos: 1, retain: true } }),
      ...(version === 5 && { properties: { sessionExpiryInterval: neverExpires, receiveMaximum: receiveMax } }),
    });
  }

  #handle(packet: Packet): void {
    this.#heardMs = this.#ports.clock.monotonicMs();
    const { messageId = 0 } = packet;
    const isRejection = "reasonCode" in packet && (packet.reasonCode ?? 0) >= 0x80;
    if (packet.cmd === "connack") {
      if ((packet.reasonCode ?? packet.returnCode) === 0) this.#resume(packet.sessionPresent);
      else this.leave("reset");
    } else if (packet.cmd === "suback") {
      this.isSubscribed = (packet.granted[0] as number) < 0x80;
      if (!this.isSubscribed) this.leave("disconnect");
    } else if (packet.cmd === "publish") this.#receive(packet);
    else if (packet.cmd === "pubrel") {
      this.#unreleased.delete(messageId);
      this.#send({ cmd: "pubcomp", messageId });
    } else if (packet.cmd === "puback" || packet.cmd === "pubrec") {
      const outgoing = this.#outgoing.get(messageId);
      if (outgoing === undefined) throw new Error(`${packet.cmd} for packet ${messageId}, which is not in flight`);
      if (!outgoing.isReleased) outgoing.settled(!isRejection);
      outgoing.isReleased = true;
      if (packet.cmd === "pubrec" && !isRejection) this.#transmit(outgoing);
      else this.#outgoing.delete(messageId);
    } else if (packet.cmd === "pubcomp") this.#outgoing.delete(messageId);
    else if (packet.cmd === "disconnect") this.leave("reset");
  }

  #resume(sessionPresent: boolean): void {
    const { subscription, connected } = this.#options;
    this.isConnected = true;
    for (const outgoing of this.#outgoing.values()) this.#transmit(outgoing);
    if (subscription !== undefined && !this.isSubscribed)
      this.#send({ cmd: "subscribe", messageId: subscribeId, subscriptions: [subscription] });
    connected?.(sessionPresent);
  }

  #receive({ topic, payload, qos, messageId = 0 }: IPublishPacket): void {
    if (qos !== 2 || !this.#unreleased.has(messageId)) this.#options.received?.(topic, payload.toString());
    if (qos === 2) this.#unreleased.add(messageId);
    if (qos > 0) this.#send({ cmd: qos === 2 ? "pubrec" : "puback", messageId });
  }

  #transmit(outgoing: Outgoing): void {
    const { packet, isReleased, wasSent } = outgoing;
    outgoing.wasSent = true;
    this.#send(isReleased ? { cmd: "pubrel", messageId: packet.messageId! } : { ...packet, dup: wasSent });
  }

  #send(packet: Packet): void {
    this.#socket?.write([generate(packet, { protocolVersion: this.#options.version })], () => {});
  }
}
