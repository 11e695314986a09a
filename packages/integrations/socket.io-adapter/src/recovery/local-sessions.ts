// Writes the sessions of this server's sockets while they are connected, since a killed server
// cannot write them afterwards.

import { createHash } from "node:crypto";
import { encode, type QuietRange, type Session } from "../messages.ts";
import type { Socket } from "../socket-io.ts";

export interface SessionWriter {
  /** Returns the next topic offset that this server will read; undefined while sessions cannot be written yet. */
  position(): number | undefined;
  write(namespace: string, session: Session): void;
}

interface Tracked {
  readonly namespace: string;
  readonly socket: Socket;
  readonly epoch: number;
  /** The topic offset of the last packet that was sent to the socket. */
  sent: number;
  quiet: QuietRange[];
  /**
   * The number of emitted broadcasts that still wait for their topic offsets, and that recovery would replay
   * wrongly for this socket, because its rooms have changed since.
   */
  unsettled: number;
  writtenAtMs: number;
  dataHash: string;
}

const quietRangesMax = 6;

export class LocalSessions {
  readonly #writer: SessionWriter;
  /** The sessions of this server's sockets, by Socket.IO's private session id, least recently written first. */
  readonly #tracked = new Map<string, Tracked>();
  /** The sessions that must be written to the topic, because they are new or have changed. */
  readonly #changed = new Set<Tracked>();
  /** The sessions whose `socket.data` the application may have changed. */
  readonly #touched = new Set<Tracked>();
  #isScheduled = false;

  constructor(writer: SessionWriter) {
    this.#writer = writer;
  }

  has(socket: Socket): boolean {
    return this.#of(socket) !== undefined;
  }

  isHere(pid: string): boolean {
    return this.#tracked.has(pid);
  }

  /**
   * Starts tracking a connected socket's session.
   * @param sent the offset of the last packet that the client has, or -1.
   */
  add(namespace: string, socket: Socket, epoch: number, sent: number): void {
    const tracked: Tracked = {
      namespace,
      socket,
      epoch,
      sent,
      quiet: [[sent, 0]],
      unsettled: 0,
      writtenAtMs: 0,
      dataHash: "",
    };
    this.#tracked.set(socket.pid, tracked);
    socket.onAny(() => this.touch(socket));
    this.#changed.add(tracked);
    this.touch(socket);
  }

  sent(socket: Socket, offset: number): void {
    const tracked = this.#of(socket);
    if (tracked === undefined) return;
    const last = tracked.quiet.at(-1)!;
    if (last[0] === tracked.sent) last[1] = offset;
    tracked.sent = offset;
  }

  /**
   * Notes that a socket's packet at `offset` cannot be replayed. The socket can be recovered again once it has had
   * a later packet.
   */
  missed(socket: Socket, offset: number): void {
    const tracked = this.#of(socket);
    if (tracked === undefined) return;
    tracked.sent = offset;
    this.roomsChanged(socket);
  }

  /**
   * Notes that a socket's rooms have changed. Earlier packets were addressed by its old rooms, so a client that
   * lacks one is not recovered.
   */
  roomsChanged(socket: Socket): void {
    const tracked = this.#of(socket);
    if (tracked === undefined) return;
    tracked.quiet = [[tracked.sent, 0]];
    this.#changed.add(tracked);
    this.#schedule();
  }

  /**
   * Changes the number of emitted but unsent broadcasts that recovery would replay wrongly for a socket, because
   * its rooms have changed. While that number is positive, the socket is not recovered.
   */
  countUnsettled(socket: Socket, change: 1 | -1): void {
    const tracked = this.#of(socket);
    if (tracked === undefined) return;
    tracked.unsettled += change;
    this.roomsChanged(socket);
  }

  touch(socket: Socket | undefined): void {
    const tracked = socket && this.#of(socket);
    if (tracked === undefined) return;
    this.#touched.add(tracked);
    this.#schedule();
  }

  flush(): void {
    if (this.#changed.size === 0 || this.#writer.position() === undefined) return;
    for (const tracked of this.#changed) this.#write(tracked, "connected");
  }

  /**
   * Writes sessions to the topic again if they were last written before `beforeMs`, but at most the fraction
   * `share` of all.
   */
  refresh(beforeMs: number, share: number): void {
    if (this.#writer.position() === undefined) return;
    let remaining = Math.ceil(this.#tracked.size * Math.min(1, share));
    for (const tracked of this.#tracked.values()) {
      if (remaining === 0 || tracked.writtenAtMs >= beforeMs) return;
      this.#write(tracked, "connected");
      remaining -= 1;
    }
  }

  close(socket: Socket, state: "disconnected" | "ended"): void {
    const tracked = this.#of(socket);
    if (tracked === undefined) return;
    this.#write(tracked, this.#writer.position() === undefined ? "ended" : state);
    this.#tracked.delete(socket.pid);
    this.#touched.delete(tracked);
  }

  /**
   * Closes a socket whose client has reconnected, in case this server has not noticed that the old connection is
   * dead.
   */
  yieldTo(pid: string, namespace: string): void {
    const tracked = this.#tracked.get(pid);
    if (tracked?.namespace !== namespace) return;
    tracked.socket._onclose("transport close");
    tracked.socket.conn.close();
  }

  /** Makes every client reconnect with a new session. */
  endAll(): void {
    for (const { socket } of [...this.#tracked.values()]) {
      this.close(socket, "ended");
      socket.conn.close();
    }
  }

  #of(socket: Socket): Tracked | undefined {
    const tracked = this.#tracked.get(socket.pid);
    return tracked?.socket === socket ? tracked : undefined;
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    setImmediate(() => {
      this.#isScheduled = false;
      for (const tracked of this.#touched) if (hashOf(tracked.socket) !== tracked.dataHash) this.#changed.add(tracked);
      this.#touched.clear();
      this.flush();
    });
  }

  #write(tracked: Tracked, state: Session["state"]): void {
    const { namespace, socket, epoch, sent, quiet } = tracked;
    const { id: sid, pid } = socket;
    const position = this.#writer.position() ?? 0;
    if (quiet.at(-1)![0] === sent) quiet.at(-1)![1] = position;
    // The first range stays: it says since when the rooms hold. The others only shorten the replay.
    else if (quiet.push([sent, position]) > quietRangesMax) quiet.splice(1, 1);
    tracked.writtenAtMs = Date.now();
    tracked.dataHash = hashOf(socket);
    this.#changed.delete(tracked);
    this.#tracked.delete(pid);
    this.#tracked.set(pid, tracked);
    const kept = state === "ended" ? { rooms: [] } : { rooms: [...socket.rooms], data: socket.data };
    const ranges = tracked.unsettled > 0 ? [] : quiet;
    this.#writer.write(namespace, { type: "session", pid, sid, epoch, state, quiet: ranges, ...kept });
  }
}

function hashOf({ data }: Socket): string {
  try {
    return createHash("sha256").update(encode({ data })).digest("base64");
  } catch {
    return "invalid";
  }
}
