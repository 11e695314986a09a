// The simulated network: hosts, listeners, connection handshakes and fault injection.

import { getOrInsert } from "@varve/model";
import {
  type ConnectOptions,
  type ListenOptions,
  type MessageConnection,
  type MessageNetwork,
  splitAddress,
  type TcpEvents,
  type TcpNetwork,
  type TcpSocket,
} from "@varve/runtime";
import { type Death, type Incarnation, never } from "../incarnation.ts";
import { quiet } from "../scheduler.ts";
import { ClientConnection } from "./client-connection.ts";
import type { Links } from "./links.ts";
import { Listener } from "./listener.ts";
import { type Host, Side, type SideOwner } from "./side.ts";
import { SimSocket } from "./tcp-socket.ts";

const firstPort = 40_000;
/** The SYN retry interval and the connect timeout. */
const dialRepeatMs = 1_000;
const dialMsMax = 5_000;
const handshakeBytes = 60;
const noTls = "the simulated network does not support TLS";
const loopbacks: readonly string[] = ["localhost", "127.0.0.1", "::1"];

interface TcpBinding {
  readonly address: string;
  readonly incarnation: Incarnation;
  readonly accept: (socket: TcpSocket) => TcpEvents;
}

/** Runs on the server when the SYN arrives. @returns what the client runs on the SYN-ACK, or undefined to refuse. */
type OnSyn = (target: SimHost, listener: Listener | TcpBinding, clientAddress: string) => (() => void) | undefined;

class SimHost implements Host {
  readonly name: string;
  isPowered = true;
  hasDns = true;
  /**
   * The host names that the running process has resolved. As with `AddressCache`, they keep working during a DNS
   * outage.
   */
  readonly knownNames = new Set<string>();
  readonly listeners = new Map<number, Listener | TcpBinding>();
  readonly sides = new Set<Side>();
  readonly sockets = new Set<SimSocket>();

  constructor(name: string) {
    this.name = name;
  }
}

export class SimNetwork {
  readonly links: Links;
  readonly #hosts = new Map<string, SimHost>();
  #lastPort = firstPort;
  #connections = 0;

  constructor(links: Links) {
    this.links = links;
  }

  /**
   * Returns the simulated gRPC network of one process. Its host name is the node's name. A loopback listener is
   * reachable only from the same host.
   */
  port(incarnation: Incarnation): MessageNetwork {
    const host = this.#host(incarnation.node);
    host.isPowered = true;
    return {
      listen: (options, accept) =>
        this.#bind(
          host,
          incarnation,
          options,
          (address, release) => new Listener(address, incarnation, options, accept, release),
        ),
      connect: (address, options) => this.#connect(host, incarnation, address, options),
    };
  }

  /** Returns the simulated TCP interface of one process. It shares addresses and faults with `port`. */
  tcpPort(incarnation: Incarnation): TcpNetwork {
    const host = this.#host(incarnation.node);
    return {
      listen: (requested, accept, tls) =>
        this.#bind(host, incarnation, { address: requested, tls }, (address, close) => ({
          address,
          incarnation,
          accept,
          close,
        })),
      connect: (address, events, signal, tls) =>
        tls === undefined
          ? this.#connectTcp(host, incarnation, address, events, signal)
          : Promise.reject(new Error(`cannot connect to ${address}: ${noTls}`)),
    };
  }

  /** Tells the network that the process on `node` has died. */
  died(node: string, death: Death): void {
    const host = this.#host(node);
    host.isPowered = death !== "power";
    host.listeners.clear();
    host.knownNames.clear();
    for (const side of [...host.sides, ...host.sockets]) side.died(death);
    host.sides.clear();
  }

  /** Marks `node` as powered off after its process has died. */
  lostPower(node: string): void {
    this.#host(node).isPowered = false;
  }

  /** Partitions two nodes in both directions, or only from the first to the second. */
  cut(one: string, other: string, ways: "both" | "one" = "both"): void {
    this.links.cut(one, other);
    if (ways === "both") this.links.cut(other, one);
  }

  /** Heals the partition between two nodes. */
  heal(one: string, other: string): void {
    this.links.heal(one, other);
    this.links.heal(other, one);
  }

  /** Heals all partitions and clogs. */
  healAll(): void {
    this.links.healAll();
  }

  /**
   * Starts or ends a DNS outage for one node. Without DNS, the node reaches only the hosts that its process has
   * resolved before.
   */
  setDns(node: string, state: "up" | "down"): void {
    this.#host(node).hasDns = state === "up";
  }

  /** Partitions the groups from each other. */
  partition(...groups: readonly (readonly string[])[]): void {
    for (const [at, group] of groups.entries()) {
      for (const other of groups.slice(at + 1).flat()) for (const node of group) this.cut(node, other);
    }
  }

  /**
   * Breaks all connections, or those of one node.
   * @param how "heard" notifies both sides shortly; "silent" leaves detection to keepalive.
   */
  breakConnections(how: "heard" | "silent" = "heard", node?: string): void {
    for (const host of this.#hosts.values()) {
      if (node !== undefined && host.name !== node) continue;
      for (const side of [...host.sides, ...host.sockets]) side.break(how);
    }
  }

  /** Breaks each connection that `node` accepted, once `bytes` more have arrived on it. */
  breakAfter(node: string, bytes: number): void {
    for (const side of this.#host(node).sides) if (side.role === "server") side.breakAfter(bytes);
    for (const socket of this.#host(node).sockets) if (socket.isServer) socket.breakAfter(bytes);
  }

  #host(name: string): SimHost {
    return getOrInsert(this.#hosts, name, () => new SimHost(name));
  }

  async #bind<Bound extends Listener | TcpBinding>(
    host: SimHost,
    incarnation: Incarnation,
    { address: requested, tls }: Pick<ListenOptions, "address" | "tls">,
    create: (address: string, release: () => void) => Bound,
  ): Promise<Bound> {
    if (!incarnation.alive) return never();
    if (tls !== undefined) throw new Error(`cannot listen on ${requested}: ${noTls}`);
    const parsed = splitAddress(requested);
    const port = parsed.port === 0 ? ++this.#lastPort : parsed.port;
    const address = `${parsed.host}:${port}`;
    await new Promise<void>((resolve) => {
      incarnation.scheduler.after(0, () => incarnation.deliver(resolve));
    });
    if (!canBind(host, parsed.host)) throw new Error(`${address}: ${host.name} has no such address`);
    if (host.listeners.has(port)) throw new Error(`cannot listen on ${address}: EADDRINUSE: address already in use`);
    const listener: Bound = create(address, () => {
      if (host.listeners.get(port) === listener) host.listeners.delete(port);
    });
    host.listeners.set(port, listener);
    return listener;
  }

  #connect(host: SimHost, incarnation: Incarnation, address: string, options: ConnectOptions): MessageConnection {
    if (options.tls !== undefined) throw new Error(`cannot connect to ${address}: ${noTls}`);
    return new ClientConnection(address, options, incarnation, (to, owner, up, failed) =>
      this.#dial(host, incarnation, to, owner, up, failed),
    );
  }

  #dial(
    host: SimHost,
    incarnation: Incarnation,
    address: string,
    owner: SideOwner,
    up: (side: Side) => void,
    failed: (reason: string) => void,
  ): void {
    this.#handshake(host, incarnation, address, failed, (target, listener, peer) => {
      if (!(listener instanceof Listener)) return undefined;
      const { streamsPerConnectionMax } = listener.options;
      const client = new Side(this.links, {
        role: "client",
        incarnation,
        host,
        owner,
        peer: address,
        streamsMax: streamsPerConnectionMax,
      });
      const server = new Side(this.links, {
        role: "server",
        incarnation: listener.incarnation,
        host: target,
        owner: listener,
        peer,
        streamsMax: 0,
      });
      listener.add(server);
      return () => {
        if (!server.isUp) return failed("connection refused");
        Side.join(this.links, client, server);
        up(client);
      };
    });
  }

  #connectTcp(
    host: SimHost,
    incarnation: Incarnation,
    address: string,
    events: TcpEvents,
    signal: AbortSignal,
  ): Promise<TcpSocket> {
    if (!incarnation.alive) return never();
    return new Promise((resolve, reject) => {
      signal.throwIfAborted();
      const abort = () => incarnation.alive && reject(signal.reason);
      signal.addEventListener("abort", abort, { once: true });
      const failed = (reason: string) => {
        signal.removeEventListener("abort", abort);
        reject(new Error(`cannot connect to ${address}: ${reason}`));
      };
      this.#handshake(host, incarnation, address, failed, (target, listener, clientAddress) => {
        return () => {
          if (signal.aborted) return;
          const isListening = () => target.listeners.get(splitAddress(address).port) === listener;
          if (!isListening()) return failed("connection refused");
          signal.removeEventListener("abort", abort);
          const socket = new SimSocket(
            this.links,
            { host, incarnation, address: clientAddress },
            { host: target, incarnation: listener.incarnation, address },
          );
          socket.start(() => events);
          // A message listener accepts a port probe, but cannot read bytes.
          socket.peer.start((accepted) =>
            isListening() && !(listener instanceof Listener) ? listener.accept(accepted) : void accepted.destroy(),
          );
          resolve(socket);
        };
      });
    });
  }

  #handshake(
    host: SimHost,
    incarnation: Incarnation,
    address: string,
    failed: (reason: string) => void,
    onSyn: OnSyn,
  ): void {
    const { scheduler } = this.links;
    const parsed = splitAddress(address);
    const isLocal = loopbacks.includes(parsed.host);
    const target = isLocal ? host : this.#hosts.get(parsed.host);
    const startMs = scheduler.nowMs;
    const peer = `${host.name}:${firstPort + ++this.#connections}`;
    let isSettled = false;
    let onSynAck: (() => void) | undefined;
    const fail = (reason: string) =>
      incarnation.deliver(() => {
        if (isSettled) return;
        isSettled = true;
        failed(reason);
      });
    const connected = () =>
      incarnation.deliver(() => {
        if (isSettled) return;
        isSettled = true;
        onSynAck?.();
      });
    const receiveSyn = (): unknown => {
      if (target === undefined || !target.isPowered) return quiet;
      const listener = target.listeners.get(parsed.port);
      const isReachable =
        listener !== undefined && (isLocal || !loopbacks.includes(splitAddress(listener.address).host));
      const isRefused = target !== host && this.links.refuses(host.name, target.name);
      const isAccepted = isReachable && !isRefused;
      if (isAccepted) onSynAck ??= onSyn(target, listener, peer);
      this.links.send(
        target.name,
        host.name,
        handshakeBytes,
        isAccepted && onSynAck ? connected : () => fail("connection refused"),
      );
      return quiet;
    };
    const attempt = (): unknown => {
      if (isSettled || !incarnation.alive) return quiet;
      if (host.hasDns) host.knownNames.add(parsed.host);
      const isResolved = host.knownNames.has(parsed.host) || target === host;
      if (scheduler.nowMs - startMs >= dialMsMax)
        return fail(isResolved ? "no answer" : `getaddrinfo EAI_AGAIN ${parsed.host}`);
      if (isResolved) this.links.send(host.name, target?.name ?? parsed.host, handshakeBytes, receiveSyn, parsed.port);
      scheduler.after(dialRepeatMs, attempt);
      return quiet;
    };
    attempt();
  }
}

function canBind(host: SimHost, name: string): boolean {
  return name === host.name || name === "0.0.0.0" || name === "::" || loopbacks.includes(name);
}
