// One of the three servers of the small-writes baseline. It leads the events that the client sends it, and follows the
// other two servers. Once all three have synced an event, its leader acks it and sends it to the reader.

import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { crc32 } from "node:zlib";
import { frameKinds, frameOf, readFrames } from "./events-frames.ts";
import { RingFile } from "./ring-file.ts";
import { announce, serverOptions } from "./server-process.ts";

const file = new RingFile(serverOptions(), { syncsWrites: true });
const ack = frameOf(frameKinds.ack);

/** The frames of this event loop turn, which leave in one write per socket. */
const outgoing = new Map<Socket, Buffer[]>();
/** The events that wait for the next file write. `leader` is undefined for those that this server leads. */
let unwritten: { readonly body: Buffer; readonly leader: Socket | undefined }[] = [];
/** The events that this server leads and has not acked, oldest first. */
const uncommitted: { readonly producer: Socket; readonly frame: Buffer }[] = [];
/** For each replica, this server first: how many of the events that this server leads it has synced. */
const syncedCounts = [0, 0, 0];
let committedCount = 0;
let followers: readonly Socket[] = [];
let reader: Socket | undefined;
let isWriting = false;
let isFlushScheduled = false;

function onFrame(socket: Socket, kind: number, body: Buffer): void {
  switch (kind) {
    case frameKinds.peers:
      followers = (JSON.parse(body.toString()) as number[]).map((port, at) => connectFollower(port, at + 1));
      send(socket, ack);
      break;
    case frameKinds.subscribe:
      reader = socket;
      send(socket, ack);
      break;
    case frameKinds.produce: {
      append(body, undefined);
      const frame = frameOf(frameKinds.event, body);
      uncommitted.push({ producer: socket, frame });
      for (const follower of followers) send(follower, frame);
      break;
    }
    case frameKinds.event:
      append(body, socket);
  }
}

function connectFollower(port: number, replica: number): Socket {
  const socket = connect({ port, host: "127.0.0.1", noDelay: true }).on("error", () => {});
  readFrames(socket, () => onSynced(replica));
  return socket;
}

function append(body: Buffer, leader: Socket | undefined): void {
  // Only the checksum's cost matters.
  crc32(body);
  unwritten.push({ body, leader });
  scheduleFlush();
}

function onSynced(replica: number): void {
  syncedCounts[replica]! += 1;
  for (; committedCount < Math.min(...syncedCounts); committedCount++) {
    const { producer, frame } = uncommitted.shift()!;
    send(producer, ack);
    if (reader !== undefined) send(reader, frame);
  }
}

function send(socket: Socket, frame: Buffer): void {
  const frames = outgoing.get(socket);
  if (frames === undefined) outgoing.set(socket, [frame]);
  else frames.push(frame);
  scheduleFlush();
}

function scheduleFlush(): void {
  if (isFlushScheduled) return;
  isFlushScheduled = true;
  setImmediate(flush);
}

function flush(): void {
  isFlushScheduled = false;
  for (const [socket, frames] of outgoing) socket.write(frames.length === 1 ? frames[0]! : Buffer.concat(frames));
  outgoing.clear();
  if (isWriting || unwritten.length === 0) return;
  const events = unwritten;
  unwritten = [];
  isWriting = true;
  file.writeInPool(Buffer.concat(events.map(({ body }) => body)), () => {
    isWriting = false;
    for (const { leader } of events) {
      if (leader === undefined) onSynced(0);
      else send(leader, ack);
    }
    scheduleFlush();
  });
}

const server = createServer({ noDelay: true }, (socket) => {
  socket.on("error", () => {});
  readFrames(socket, (kind, body) => onFrame(socket, kind, body));
});
server.listen(0, "127.0.0.1", () => announce((server.address() as AddressInfo).port));
