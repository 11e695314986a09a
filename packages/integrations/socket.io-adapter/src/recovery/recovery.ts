// Connection-state recovery: takes a session over from its last server, and replays what its client lacks.
// Design: docs/decisions/0045-socket-io-adapter.md.

import type { ClusterError } from "@varve/client";
import type { Session as RestoredSession, Room } from "socket.io-adapter";
import { type Audience, type Body, decode, type Message, type Outgoing, type Session } from "../messages.ts";
import type { Settings } from "../options.ts";
import { eventPacket, type Socket } from "../socket-io.ts";
import { LocalSessions } from "./local-sessions.ts";
import { addresses, PacketHistory } from "./packet-history.ts";
import { SessionIndex } from "./session-index.ts";

/** What connection-state recovery needs from the server's link to the topic. */
export interface RecoveryHost {
  readonly settings: Settings;
  readonly log: { readonly topicId: string | undefined; readonly position: number; readonly isCaughtUp: boolean };
  readonly peers: { has(server: string): boolean };
  readonly id: string;
  readonly isStalled: boolean;
  encode(namespace: string, body: Body): Outgoing;
  append(outgoing: Outgoing, settled: (error?: unknown) => void): void;
}

interface Claim {
  readonly sequence: number;
  readonly done: (offset: number | undefined) => void;
  timer: NodeJS.Timeout;
  /** The offset of the record that claims the session. Set once that record has been read back. */
  offset: number | undefined;
}

/** A recovered session whose socket has yet to pass Socket.IO's middlewares. */
interface Restored {
  readonly epoch: number;
  readonly sent: number;
  readonly from: number;
  readonly rooms: readonly Room[];
  readonly topicId: string | undefined;
}

/** The recovery offset that the adapter gives a reconnecting client that has had no packet, and so has no offset. */
export const beforeFirstPacket = "none";

/** How long a session's new server waits for its previous one, which may be dead, to write the session. */
const takeoverMs = 1_000;
/** Socket.IO's default time to notice a dead connection. */
const deadConnectionMs = 45_000;
const retriesMax = 100_000;

function refreshMsOf(disconnectionMsMax: number): number {
  return Math.min(60_000, Math.max(1_000, disconnectionMsMax / 2));
}

/** How long packets and sessions must be kept for clients to recover. 0 if recovery is off. */
export function recoveryWindowMs(disconnectionMsMax: number | undefined): number {
  if (disconnectionMsMax === undefined) return 0;
  return Math.min(disconnectionMsMax, 7 * 86_400_000) + refreshMsOf(disconnectionMsMax) + deadConnectionMs;
}

export class Recovery {
  readonly sessions: LocalSessions;
  readonly #host: RecoveryHost;
  readonly #disconnectionMsMax: number;
  readonly #history: PacketHistory;
  readonly #index: SessionIndex;
  /** The pending takeovers of sessions from other servers, by Socket.IO's private session id. */
  readonly #claims = new Map<string, Claim>();
  /** The recovered sessions whose sockets have yet to connect, by socket id. */
  readonly #restored = new Map<string, Restored>();
  readonly #lastHeardMs = new Map<string, number>();
  /**
   * The records about sessions and failed broadcasts that must still reach the log. The latest for each key is
   * kept until it is stored.
   */
  readonly #unstored = new Map<string, Outgoing>();
  readonly #failed = new Set<string>();

  constructor(host: RecoveryHost, disconnectionMsMax: number) {
    this.#host = host;
    this.#disconnectionMsMax = disconnectionMsMax;
    this.#history = new PacketHistory(host.settings.recoveryBytesMax);
    this.#index = new SessionIndex(host.settings.recoveryBytesMax);
    this.sessions = new LocalSessions({
      position: () => (host.log.isCaughtUp ? host.log.position : undefined),
      write: (namespace, session) => this.#writeSession(namespace, session),
    });
  }

  /**
   * Formats an offset as the token that clients hold for recovery. No argument of an event, and no offset of
   * another topic, can be mistaken for one.
   */
  tokenOf(offset: number): string {
    return `${this.#tokenPrefix}${offset}`;
  }

  startAt(offset: number): void {
    this.#history.startAt(offset);
    this.#index.expire(Infinity);
  }

  /**
   * Updates the recovery state from a message; call it for each, in log order.
   * @param value is a view, and is not kept.
   * @param ageMs is 0 for a message written since this server started.
   */
  record(message: Message, value: Uint8Array, offset: number, ageMs: number): void {
    const atMs = Date.now() - ageMs;
    this.#lastHeardMs.set(message.server, atMs);
    if (message.type === "gap" || (message.type === "broadcast" && !message.flags.volatile)) {
      const copy = message.type === "gap" ? undefined : new Uint8Array(value);
      this.#history.add(message.namespace, { rooms: message.rooms, except: message.except, offset, value: copy }, atMs);
    } else if (message.type === "disconnect" || message.type === "leave") {
      // A logout or a ban must also hold for a client that is away.
      const { namespace, rooms, except } = message;
      const left = message.type === "leave" ? message.changed : undefined;
      this.#history.add(namespace, { rooms, except, offset, value: undefined, left }, atMs);
    } else if (message.type === "session") {
      this.#index.add(message, new Uint8Array(value), atMs);
      this.#checkClaim(message.pid);
    } else if (message.type === "claim" && this.#host.log.isCaughtUp) {
      const claim = this.#claims.get(message.pid);
      if (message.server === this.#host.id && claim?.sequence === message.sequence) {
        claim.offset = offset;
        clearTimeout(claim.timer);
        claim.timer = setTimeout(() => this.#endClaim(message.pid, offset), takeoverMs);
        this.#checkClaim(message.pid);
      }
      this.sessions.yieldTo(message.pid, message.namespace);
    }
  }

  /**
   * Takes over a reconnecting client's session.
   * @returns undefined unless the client can get every packet that it lacks.
   */
  async restore(namespace: string, pid: string, token: string): Promise<RestoredSession | undefined> {
    if (this.#host.isStalled || !/^[\w-]{1,64}$/.test(pid)) return undefined;
    const epoch = await this.#claim(namespace, pid);
    const indexed = this.#index.get(pid);
    if (epoch === undefined || indexed === undefined || indexed.state === "ended") return undefined;
    const lastSeenMs = indexed.state === "connected" ? this.#lastHeardMs.get(indexed.server) : undefined;
    if (Date.now() - (lastSeenMs ?? indexed.atMs) > this.#disconnectionMsMax) return undefined;
    const session = decode(indexed.value) as Session & Message;
    const { sid, rooms, data = {} } = session;
    const sent = this.#offsetOf(token);
    const quiet = session.quiet.findLast((range) => range[0] <= sent);
    if (session.namespace !== namespace || quiet === undefined) return undefined;
    if (this.#restored.has(sid) || this.sessions.isHere(pid)) return undefined;
    const from = Math.max(sent + 1, quiet[1]);
    if (this.#history.since(from, namespace, rooms) === undefined) return undefined;
    this.#restored.set(sid, { epoch, sent, from, rooms, topicId: this.#host.log.topicId });
    // The packets follow in `connected`: more may come meanwhile, and a middleware may reject the client.
    return { sid, pid, rooms: [...rooms], data, missedPackets: [] };
  }

  /**
   * Starts tracking a newly connected socket, and sends a recovered one its missed packets. It gets live packets
   * from now on.
   */
  connected(namespace: string, socket: Socket): void {
    const restored = this.#restored.get(socket.id);
    this.#restored.delete(socket.id);
    this.sessions.add(namespace, socket, restored?.epoch ?? -1, restored?.sent ?? -1);
    if (restored === undefined) return;
    const isSameLog = restored.topicId === this.#host.log.topicId;
    const packets = isSameLog ? this.#history.since(restored.from, namespace, restored.rooms) : undefined;
    if (packets === undefined) {
      // They went missing while the middlewares ran. The client's next attempt is not recovered.
      setImmediate(() => socket.conn.close());
      this.sessions.close(socket, "ended");
      return;
    }
    for (const packet of packets) {
      // A middleware may have taken the socket out of a room.
      if (!addresses(packet, socket.rooms)) continue;
      const { args } = decode(packet.value!) as Extract<Message, { type: "broadcast" }>;
      this.sessions.sent(socket, packet.offset);
      socket.packet({ type: eventPacket, data: [...args, this.tokenOf(packet.offset)] });
    }
    // An older offset must not fetch the past of a room that a middleware has added.
    const before = new Set(restored.rooms);
    if ([...socket.rooms].some((room) => !before.has(room))) this.sessions.roomsChanged(socket);
  }

  /**
   * Ends the session of a socket that has left all rooms. If its disconnect was recoverable, the session is
   * already closed, and stays recoverable.
   */
  removed(id: string, socket: Socket | undefined): void {
    this.#restored.delete(id);
    if (socket !== undefined) this.sessions.close(socket, "ended");
  }

  /**
   * Writes a "gap" record to the topic, which keeps clients from recovering across a broadcast that could not be
   * stored.
   */
  recordGap(namespace: string, audience: Audience, error: unknown): void {
    const gapForAll = (): void =>
      this.#store(`gap ${namespace}`, this.#host.encode(namespace, { type: "gap", rooms: [], except: [] }));
    if (!isTooLarge(error)) {
      // One that waits for a retry comes after this broadcast too.
      if (!this.#failed.has(`gap ${namespace}`)) gapForAll();
      return;
    }
    this.#host.append(this.#host.encode(namespace, { type: "gap", ...audience }), (failure) => {
      if (failure !== undefined) gapForAll();
    });
  }

  tick(): void {
    const beforeMs = Date.now() - recoveryWindowMs(this.#disconnectionMsMax);
    this.#history.expire(beforeMs);
    this.#index.expire(beforeMs);
    for (const [server, atMs] of this.#lastHeardMs) if (atMs < beforeMs) this.#lastHeardMs.delete(server);
    if (this.#host.isStalled) return;
    for (const key of [...this.#failed]) this.#store(key, this.#unstored.get(key)!);
    // Starting early spreads the sessions of clients that connected together.
    const refreshMs = refreshMsOf(this.#disconnectionMsMax);
    this.sessions.refresh(Date.now() - refreshMs / 2, (2 * this.#host.settings.heartbeatMs) / refreshMs);
  }

  close(): void {
    for (const pid of this.#claims.keys()) this.#endClaim(pid, undefined);
  }

  get #tokenPrefix(): string {
    return `${this.#host.log.topicId?.slice(0, 8)}:`;
  }

  /** Parses a client's recovery token into an offset. NaN if the token is not from this log. */
  #offsetOf(token: string): number {
    if (token === beforeFirstPacket) return -1;
    const digits = token.startsWith(this.#tokenPrefix) ? token.slice(this.#tokenPrefix.length) : "";
    return /^(?:-1|\d{1,15})$/.test(digits) && Number(digits) < this.#host.log.position ? Number(digits) : Number.NaN;
  }

  /**
   * Asks a session's previous server, through a claim record, to close its socket and write the session. Reading
   * that record back also shows that this server has caught up with the log.
   * @returns the claim's offset, or undefined if it failed or the client has tried again.
   */
  #claim(namespace: string, pid: string): Promise<number | undefined> {
    const { settings } = this.#host;
    this.#endClaim(pid, undefined);
    const outgoing = this.#host.encode(namespace, { type: "claim", pid });
    const fail = (error?: unknown): void => {
      if (this.#claims.get(pid)?.sequence !== outgoing.sequence) return;
      settings.report("a client is not recovered, since the topic cannot be reached", error);
      this.#endClaim(pid, undefined);
    };
    this.#host.append(outgoing, (error) => error !== undefined && fail(error));
    return new Promise((done) => {
      const timer = setTimeout(fail, settings.timeoutMs);
      this.#claims.set(pid, { sequence: outgoing.sequence, done, timer, offset: undefined });
    });
  }

  #checkClaim(pid: string): void {
    const offset = this.#claims.get(pid)?.offset;
    const session = this.#index.get(pid);
    if (offset === undefined || session === undefined) return;
    const hasServer = session.server === this.#host.id || this.#host.peers.has(session.server);
    // A socket that is here although the index has it as disconnected has recovered a moment ago.
    if ((session.state === "connected" && hasServer) || this.sessions.isHere(pid)) return;
    this.#endClaim(pid, offset);
  }

  #endClaim(pid: string, offset: number | undefined): void {
    const claim = this.#claims.get(pid);
    if (claim === undefined) return;
    clearTimeout(claim.timer);
    this.#claims.delete(pid);
    claim.done(offset);
  }

  #writeSession(namespace: string, session: Session): void {
    const end = (error: unknown): void => {
      this.#host.settings.report("a session cannot be stored, so it will not be recovered", error);
      const ended: Session = { ...session, state: "ended", rooms: [], data: undefined };
      this.#store(session.pid, this.#host.encode(namespace, ended));
    };
    try {
      this.#store(session.pid, this.#host.encode(namespace, session), end);
    } catch (error) {
      end(error);
    }
  }

  #store(key: string, outgoing: Outgoing, tooLarge?: (error: unknown) => void): void {
    this.#unstored.set(key, outgoing);
    this.#failed.delete(key);
    this.#host.append(outgoing, (error) => {
      if (this.#unstored.get(key) !== outgoing) return;
      if (error !== undefined && !isTooLarge(error) && this.#failed.size < retriesMax) this.#failed.add(key);
      else this.#unstored.delete(key);
      if (isTooLarge(error)) tooLarge?.(error);
    });
  }
}

function isTooLarge(error: unknown): boolean {
  const code = (error as ClusterError | undefined)?.code;
  return code === "MESSAGE_TOO_LARGE" || code === "RECORD_LIST_TOO_LARGE";
}
