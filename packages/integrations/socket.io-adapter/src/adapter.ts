// One namespace's adapter: applies each operation to the local sockets, and passes it to the other servers.

import { Adapter, type BroadcastOptions, type Room, type Session, type SocketId } from "socket.io-adapter";
import type { Hub, Receiver, Responder } from "./hub.ts";
import { type Audience, type Command, decode, type Outgoing, type Request } from "./messages.ts";
import { sum } from "./peers.ts";
import { beforeFirstPacket } from "./recovery/recovery.ts";
import { type Applier, eventPacket, type Namespace, type Packet, type Socket } from "./socket-io.ts";
import { WaitingBroadcasts } from "./waiting-broadcasts.ts";

type Broadcast = Extract<Command, { type: "broadcast" }>;

/** Broadcast options that can name sockets chosen earlier, whatever their rooms are now. */
interface ChosenOptions extends BroadcastOptions {
  readonly chosen?: Iterable<Socket>;
}

export class VarveAdapter extends Adapter implements Receiver {
  readonly #namespace: Namespace;
  readonly #hub: Hub;
  readonly #connected = new WeakSet<Socket>();
  /**
   * The broadcasts that wait to be read back from the topic, so that clients get them with an offset to recover
   * from. Undefined without connection-state recovery, where none waits.
   */
  readonly #waiting: WaitingBroadcasts | undefined;
  #isClosed = false;
  #isDisconnecting = false;
  #delivered = -1;

  constructor(namespace: Namespace, hub: Hub) {
    super(namespace);
    this.#namespace = namespace;
    this.#hub = hub;
    hub.attach(namespace.name, this);
    const applier = this as unknown as Applier;
    const apply = applier.apply.bind(this);
    applier.apply = (options: ChosenOptions, visit) => {
      if (options.chosen === undefined) return apply(options, visit);
      for (const socket of options.chosen) if (namespace.sockets.get(socket.id) === socket) visit(socket);
    };
    if (hub.recovery === undefined) return;
    this.#waiting = new WaitingBroadcasts(hub.recovery.sessions);
    // Socket.IO does not try to recover a client that has had no packet, and so has no offset.
    const add = namespace._add.bind(namespace);
    namespace._add = (client, auth, connected) =>
      add(client, typeof auth?.pid === "string" ? { offset: beforeFirstPacket, ...auth } : auth, connected);
  }

  override close(): Promise<void> {
    this.#isClosed = true;
    return this.#hub.detach(this.#namespace.name, this);
  }

  override serverCount(): Promise<number> {
    return Promise.resolve(1 + this.#hub.peers.count);
  }

  override addAll(id: SocketId, rooms: Set<Room>): void {
    const before = this.sids.get(id)?.size;
    void super.addAll(id, rooms);
    const { recovery, order } = this.#hub;
    const socket = this.#namespace.sockets.get(id);
    if (recovery === undefined || socket === undefined) return;
    if (this.#connected.has(socket)) {
      if (this.sids.get(id)?.size !== before) this.#waiting?.roomsChanged(socket);
      return;
    }
    // A socket joins its own room as it connects.
    this.#connected.add(socket);
    recovery.connected(this.#namespace.name, socket);
    if (socket.recovered) this.#waiting?.recovered(socket);
    // With `cleanupEmptyChildNamespaces`, the namespace can close while a client recovers.
    if (this.#isClosed) setImmediate(() => socket.conn.close());
    // `socket.emit("bye"); socket.disconnect()` cannot wait for an offset.
    const disconnect = socket.disconnect.bind(socket);
    socket.disconnect = (close) => {
      if (close !== true && !this.#isDisconnecting && recovery.sessions.has(socket)) order.sendEarly(id);
      return disconnect(close);
    };
  }

  override del(id: SocketId, room: Room): void {
    const socket = this.sids.get(id)?.has(room) ? this.#namespace.sockets.get(id) : undefined;
    void super.del(id, room);
    if (socket !== undefined) this.#waiting?.roomsChanged(socket);
  }

  override delAll(id: SocketId): void {
    this.#hub.recovery?.removed(id, this.#namespace.sockets.get(id));
    super.delAll(id);
  }

  override persistSession({ sid }: { sid: SocketId }): void {
    this.#hub.recovery?.sessions.close(this.#namespace.sockets.get(sid)!, "disconnected");
  }

  /**
   * Recovers a reconnecting client's session. It resolves with null if that is impossible, although Socket.IO's
   * type does not say so.
   */
  override async restoreSession(pid: string, offset: string): Promise<Session> {
    const session = await this.#hub.recovery?.restore(this.#namespace.name, pid, offset);
    // A new session would replace the one that the client can recover elsewhere, once its connection closes.
    if (this.#hub.isClosed) return new Promise(() => {});
    return (session ?? null) as Session;
  }

  override broadcast(packet: Packet, options: BroadcastOptions): void {
    const hub = this.#hub;
    const { recovery } = hub;
    const { flags = {} } = options;
    // With recovery, `socket.emit` comes here too. Only this server can take the ack of a packet with an id.
    const isLocal = flags.local === true || packet.id !== undefined;
    if (recovery === undefined) {
      if (!isLocal) hub.publish(this.#encodeBroadcast("broadcast", packet, options));
      super.broadcast(packet, options);
      return;
    }
    if (options.rooms.size === 1) {
      const [room] = options.rooms;
      recovery.sessions.touch(this.#namespace.sockets.get(room!));
    }
    // A client that has this packet's offset must find its session in the log.
    recovery.sessions.flush();
    const outgoing = this.#encodeBroadcast("broadcast", packet, options);
    const hasOffset = !flags.volatile && packet.id === undefined;
    const audience = audienceOf(options);
    const name = this.#namespace.name;
    if (!isLocal) {
      hub.publish(outgoing, (error) => {
        if (hasOffset) recovery.recordGap(name, audience, error);
        hub.order.release(outgoing.sequence);
      });
    }
    const id = packet.id === undefined ? {} : { id: packet.id };
    const send = (to: BroadcastOptions, token: string): void => {
      const data = argsOf(outgoing);
      if (hasOffset) data.push(token);
      super.broadcast({ type: eventPacket, data, ...id }, to);
    };
    const waiting = this.#waiting!.add(audience, this.#socketsOf(options), hasOffset && !isLocal);
    const { recipients } = waiting;
    hub.order.add({
      waitsFor: hasOffset && !isLocal && !hub.isStalled ? outgoing.sequence : undefined,
      run: (offset) => {
        const to = chosenOptions(recipients, flags);
        try {
          if (offset !== undefined) this.#deliver(argsOf(outgoing), to, offset);
          // The empty offset recovers nothing.
          else send(to, isLocal ? recovery.tokenOf(this.#lastOffset) : "");
        } finally {
          this.#waiting!.remove(waiting);
        }
      },
      sendEarly: (socketId) => {
        const socket = this.#namespace.sockets.get(socketId);
        if (socket !== undefined && recipients.delete(socket)) send(chosenOptions([socket], flags), "");
      },
    });
  }

  override broadcastWithAck(
    packet: Packet,
    options: BroadcastOptions,
    countClients: (count: number) => void,
    ack: (value: unknown) => void,
  ): void {
    const { order, peers, settings } = this.#hub;
    const outgoing = this.#encodeBroadcast("broadcast-with-ack", packet, options);
    // The caller expects one count for each of the `serverCount()` that it asks for next.
    const peerCount = peers.count;
    const counts: number[] = [];
    const addCount = (count: number): void => {
      if (counts.push(count) < 2) return;
      countClients(sum(counts));
      for (let peer = 0; peer < peerCount; peer += 1) countClients(0);
    };
    if (options.flags?.local) addCount(0);
    else {
      this.#hub.request(outgoing, options.flags?.timeout, {
        // The caller's own timer reports the failure too, but without its cause.
        done: (error, values) => (error ? settings.report("a broadcast lacks acks", error) : addCount(sum(values))),
        clientAck: ack,
      });
    }
    if (!order.isIdle) packet.data = argsOf(outgoing);
    const to = chosenOptions(this.#socketsOf(options), options.flags);
    order.add({ run: () => super.broadcastWithAck(packet, to, addCount, ack) });
  }

  override addSockets(options: BroadcastOptions, rooms: Room[]): void {
    this.#command({ type: "join", ...audienceOf(options), changed: rooms }, options);
  }

  override delSockets(options: BroadcastOptions, rooms: Room[]): void {
    this.#command({ type: "leave", ...audienceOf(options), changed: rooms }, options);
  }

  override disconnectSockets(options: BroadcastOptions, close: boolean): void {
    this.#command({ type: "disconnect", ...audienceOf(options), close }, options);
  }

  override async fetchSockets(options: BroadcastOptions): Promise<unknown[]> {
    const chosen = chosenOptions(this.#socketsOf(options));
    const local = new Promise<Socket[]>((resolve) =>
      this.#hub.order.add({ run: () => resolve(this.#socketsOf(chosen)) }),
    );
    if (options.flags?.local) return local;
    const outgoing = this.#hub.encode(this.#namespace.name, { type: "fetch-sockets", ...audienceOf(options) });
    const remote = await new Promise<unknown[]>((resolve, reject) =>
      this.#hub.request(outgoing, options.flags?.timeout, {
        done: (error, sockets) => (error ? reject(error) : resolve(sockets)),
      }),
    );
    return [...(await local), ...remote];
  }

  override serverSideEmit(args: unknown[]): void {
    const hub = this.#hub;
    const { name } = this.#namespace;
    const ack = args.at(-1);
    if (typeof ack !== "function") hub.publish(hub.encode(name, { type: "server-emit", args }));
    else {
      const outgoing = hub.encode(name, { type: "server-emit-with-ack", args: args.slice(0, -1) });
      hub.request(outgoing, undefined, { done: (error, values) => ack(error ?? null, values) });
    }
  }

  receive(command: Command, offset: number): void {
    if (command.type === "broadcast") this.#deliver(command.args, optionsOf(command), offset);
    else if (command.type === "server-emit") this.#namespace._onServerSideEmit(command.args);
    else this.#changeSockets(command);
  }

  serve(request: Request, { respond, clientAck }: Responder): void {
    if (request.type === "broadcast-with-ack") {
      const packet = { type: eventPacket, data: request.args };
      super.broadcastWithAck(packet, optionsOf(request), (count) => respond([count]), clientAck);
    } else if (request.type === "fetch-sockets") respond(this.#socketsOf(optionsOf(request)).map(describeSocket));
    else this.#namespace._onServerSideEmit([...request.args, (value: unknown) => respond([value])]);
  }

  markUnrecoverable(audience: Audience, offset: number): void {
    const { recovery } = this.#hub;
    if (recovery === undefined) return;
    for (const socket of this.#socketsOf(optionsOf(audience))) recovery.sessions.missed(socket, offset);
  }

  /** The topic offset up to which this namespace's sockets have had every packet. */
  get #lastOffset(): number {
    const { position } = this.#hub.log;
    return this.#delivered === position ? position : position - 1;
  }

  #encodeBroadcast(type: "broadcast" | "broadcast-with-ack", packet: Packet, options: BroadcastOptions): Outgoing {
    const body = { type, ...audienceOf(options), flags: options.flags ?? {}, args: packet.data };
    return this.#hub.encode(this.#namespace.name, body);
  }

  #deliver(args: unknown[], options: BroadcastOptions, offset: number): void {
    const { recovery } = this.#hub;
    const sockets = this.#socketsOf(options);
    this.#delivered = offset;
    if (sockets.length === 0) return;
    if (recovery !== undefined && !options.flags?.volatile) {
      for (const socket of sockets) recovery.sessions.sent(socket, offset);
      args.push(recovery.tokenOf(offset));
    }
    super.broadcast({ type: eventPacket, data: args }, options);
  }

  #command(command: Extract<Command, { type: "join" | "leave" | "disconnect" }>, { flags }: BroadcastOptions): void {
    if (!flags?.local) this.#hub.publish(this.#hub.encode(this.#namespace.name, command));
    if (command.type !== "disconnect") return this.#changeSockets(command);
    // The sockets first get the packets that wait. A client that recovers meanwhile is disconnected too.
    const waiting = this.#waiting?.add(command, this.#socketsOf(optionsOf(command)), false);
    this.#hub.order.add({
      run: () => {
        if (waiting !== undefined) this.#waiting!.remove(waiting);
        this.#changeSockets(command, waiting && chosenOptions(waiting.recipients));
      },
    });
  }

  #changeSockets(
    command: Extract<Command, { type: "join" | "leave" | "disconnect" }>,
    options: BroadcastOptions = optionsOf(command),
  ): void {
    if (command.type === "disconnect") {
      // The packets that still wait come after this command.
      this.#isDisconnecting = true;
      try {
        super.disconnectSockets(options, command.close);
      } finally {
        this.#isDisconnecting = false;
      }
    } else if (command.type === "join") super.addSockets(options, command.changed);
    else super.delSockets(options, command.changed);
  }

  #socketsOf(options: BroadcastOptions): Socket[] {
    const sockets: Socket[] = [];
    (this as unknown as Applier).apply(options, (socket) => sockets.push(socket));
    return sockets;
  }
}

function audienceOf({ rooms, except = new Set() }: BroadcastOptions): Audience {
  return { rooms: [...rooms], except: [...except] };
}

function optionsOf({ rooms, except, flags = {} }: Audience & Pick<BroadcastOptions, "flags">): BroadcastOptions {
  return { rooms: new Set(rooms), except: new Set(except), flags };
}

function chosenOptions(chosen: Iterable<Socket>, flags: BroadcastOptions["flags"] = {}): ChosenOptions {
  return { rooms: new Set(), flags, chosen };
}

/** A broadcast's arguments as they were when it was emitted. */
function argsOf({ value }: Outgoing): unknown[] {
  return (decode(value) as Broadcast).args;
}

function describeSocket({ id, handshake, rooms, data }: Socket): object {
  // The store of express-session has circular references.
  return { id, handshake: { ...handshake, sessionStore: undefined }, rooms: [...rooms], data };
}
