// Streams between controllers: backpressure, reconnects, snapshot chunks and invalid messages.

import type { PeerConnection, PeerIdentity, PeerStream, PeerStreamEvents } from "@varve/api";
import { ClusterError } from "@varve/model";
import { encodeMessage, type Message, type MessageBody, type MessageOf } from "@varve/raft";
import { sleep } from "@varve/runtime";
import { expect, test } from "vitest";
import { checkedConnection, checkedEvents, withChecksum } from "../../src/quorum/checked-connection.ts";
import { PeerLink } from "../../src/quorum/peer-link.ts";
import { Peers } from "../../src/quorum/peers.ts";
import {
  receiveSnapshot,
  sendSnapshot,
  snapshotBytesMax,
  snapshotChunkBytesMax,
} from "../../src/quorum/snapshot-stream.ts";
import { bytesOf } from "../log-listener.ts";
import { compression, inProcess, type TestPorts } from "../platform.ts";
import { followers, level, propose, three } from "./three-controllers.ts";

/** A stream whose other end is the test. */
class Opened {
  readonly sent: Uint8Array[] = [];
  hasRoom = true;
  closed: { readonly error: ClusterError | undefined } | undefined;
  readonly events: PeerStreamEvents<never>;

  constructor(events: PeerStreamEvents<never>) {
    this.events = events;
  }

  readonly stream: PeerStream<Uint8Array> = {
    send: (bytes) => {
      this.sent.push(bytes);
      return this.hasRoom;
    },
    close: (error) => {
      this.closed = { error };
    },
  };
}

function connectionTo(opened: Opened[]): PeerConnection {
  const open = (events: PeerStreamEvents<never>) => {
    const one = new Opened(events);
    opened.push(one);
    return one.stream;
  };
  return {
    address: "",
    openQuorum: open,
    openSnapshot: open,
    close: async () => {},
  } as Partial<PeerConnection> as PeerConnection;
}

test("a blocked peer gets an ordered 8 MiB queue, beyond which messages are dropped", () =>
  inProcess(async ({ clock }) => {
    const opened: Opened[] = [];
    let lost = 0;
    const link = new PeerLink(clock, connectionTo(opened), { lost: () => lost++, snapshotFailed: () => {} });
    const [{ events, sent }] = opened as [Opened];
    opened[0]!.hasRoom = false;
    const message = (number: number) => new Uint8Array(1_048_576).fill(number);
    for (let number = 0; number < 10; number += 1) link.send(message(number));
    // One message was sent before backpressure began.
    expect([sent.length, lost]).toEqual([1, 2]);
    opened[0]!.hasRoom = true;
    events.drained();
    expect(sent.map(([number]) => number)).toEqual([0, 1, 2, 3, 4, 5, 6, 7]);
    link.send(message(10));
    expect(sent).toHaveLength(9);
  }));

test("an oversized message is accepted when the queue is empty", () =>
  inProcess(async ({ clock }) => {
    const opened: Opened[] = [];
    let lost = 0;
    const link = new PeerLink(clock, connectionTo(opened), { lost: () => lost++, snapshotFailed: () => {} });
    const [{ events, sent }] = opened as [Opened];
    opened[0]!.hasRoom = false;
    for (let number = 0; number < 3; number += 1) link.send(new Uint8Array(12_000_000));
    expect([sent.length, lost]).toEqual([1, 1]);
    events.drained();
    expect(sent).toHaveLength(2);
  }));

test("reconnects back off, and contact from the peer resets the backoff", () =>
  inProcess(async ({ clock }) => {
    const opened: Opened[] = [];
    const link = new PeerLink(clock, connectionTo(opened), { lost: () => {}, snapshotFailed: () => {} });
    const breaking = async (milliseconds: number) => {
      const before = opened.length;
      const endMs = clock.monotonicMs() + milliseconds;
      while (clock.monotonicMs() < endMs) {
        if (opened.at(-1)!.closed === undefined) {
          opened.at(-1)!.closed = { error: undefined };
          opened.at(-1)!.events.closed(undefined);
        }
        await sleep(clock, 1);
      }
      return opened.length - before;
    };
    expect(await breaking(1_000)).toBeGreaterThan(3);
    expect(await breaking(10_000)).toBeLessThan(11);
    const count = opened.length;
    link.wake();
    expect(opened).toHaveLength(count + 1);
    link.wake();
    expect(opened).toHaveLength(count + 1);
    await link.close();
    opened.at(-1)!.events.closed(undefined);
    await sleep(clock, 5_000);
    expect(opened).toHaveLength(count + 1);
  }));

const from: PeerIdentity = { clusterId: "c", nodeId: 2, incarnation: "i" };
const snapshotOf = (...parts: readonly Uint8Array[]): MessageOf<"snapshot"> => ({
  ...{ kind: "snapshot", from: 2, to: 1, term: 7 },
  snapshot: { index: 9, term: 3, configuration: { voters: [1, 2, 3], learners: [] }, parts },
});

/** All pieces of a snapshot, and the stream that they went through. */
function piecesOf(message: MessageOf<"snapshot">): Opened {
  const opened: Opened[] = [];
  sendSnapshot(connectionTo(opened), message, () => {});
  return opened[0]!;
}

/** Receives `pieces`, and the end of their stream. */
function receive(
  pieces: readonly Uint8Array[],
  error?: ClusterError,
): { received: MessageOf<"snapshot">[]; closedWith: ClusterError[] } {
  const received: MessageOf<"snapshot">[] = [];
  const closedWith: ClusterError[] = [];
  const stream: PeerStream<never> = { send: () => true, close: (reason) => closedWith.push(reason!) };
  const events = receiveSnapshot(from, stream, (message) => received.push(message));
  for (const piece of pieces) if (closedWith.length === 0) events.message(piece);
  events.closed(error ?? closedWith[0]);
  return { received, closedWith };
}

test("a snapshot round-trips in 1 MiB chunks under backpressure", () => {
  const long = Uint8Array.from({ length: 2_500_000 }, (_, at) => at % 251);
  const message = snapshotOf(bytesOf("a"), new Uint8Array(), long, new Uint8Array(snapshotChunkBytesMax - 1));
  const { sent, closed } = piecesOf(message);
  expect(closed).toEqual({ error: undefined });
  expect(sent.every(({ length }) => length <= snapshotChunkBytesMax)).toBe(true);
  expect(sent).toHaveLength(1 + 1 + 1 + 3 + 1);
  expect(receive(sent).received).toEqual([message]);

  const opened: Opened[] = [];
  const connection = connectionTo(opened);
  const openSnapshot = (events: PeerStreamEvents<never>) => {
    const stream = connection.openSnapshot(events);
    opened[0]!.hasRoom = false;
    return stream;
  };
  sendSnapshot({ ...connection, openSnapshot }, message, () => {});
  expect(opened[0]!.sent).toHaveLength(1);
  for (let room = 0; room < sent.length; room += 1) opened[0]!.events.drained();
  expect([opened[0]!.sent, opened[0]!.closed]).toEqual([sent, { error: undefined }]);
});

test("an incomplete snapshot is discarded and its sender notified", () => {
  const { sent } = piecesOf(snapshotOf(bytesOf("a"), bytesOf("b")));
  for (let count = 0; count < sent.length; count += 1) expect(receive(sent.slice(0, count)).received).toEqual([]);
  expect(receive(sent, new ClusterError("NETWORK_EXCEPTION", "broken")).received).toEqual([]);

  const opened: Opened[] = [];
  let failed = 0;
  const send = () => sendSnapshot(connectionTo(opened), snapshotOf(bytesOf("a")), () => failed++);
  send();
  opened[0]!.events.closed(new ClusterError("NETWORK_EXCEPTION", "broken"));
  expect(failed).toBe(1);
  send();
  opened[1]!.events.closed(undefined);
  expect(failed).toBe(1);
});

test("rejects a snapshot that is over 256 MiB, from another node or malformed", () => {
  const [header] = piecesOf(snapshotOf(bytesOf("a"))).sent;
  const piece = new Uint8Array(snapshotChunkBytesMax);
  const endless = Array.from({ length: snapshotBytesMax / snapshotChunkBytesMax }, () => piece);
  expect(receive([header!, ...endless]).closedWith).toMatchObject([{ code: "MESSAGE_TOO_LARGE" }]);
  const ofAnother = piecesOf({ ...snapshotOf(bytesOf("a")), from: 3 }).sent;
  const none = [encodeMessage({ kind: "timeout-now", from: 2, to: 1, term: 1 })];
  for (const wrong of [ofAnother, none, [Uint8Array.of(2, 200)]]) {
    expect(receive(wrong)).toMatchObject({ received: [], closedWith: [{ code: "INVALID_REQUEST" }] });
  }
});

test("rejects short or surplus snapshot chunks", () => {
  const [header] = piecesOf(snapshotOf(bytesOf("a"))).sent;
  for (const pieces of [[new Uint8Array()], [Uint8Array.of(0, 1)], [Uint8Array.of(1, 1), Uint8Array.of(1)]]) {
    expect(receive([header!, ...pieces])).toMatchObject({ received: [], closedWith: [{ code: "INVALID_REQUEST" }] });
  }
});

test("a bit that flips on the way between two controllers ends the stream, and their metadata does not differ", async () => {
  using cluster = await three();
  await level(cluster);
  const [victim] = followers(cluster);
  let flipped = 0;
  cluster.network.spoil = ({ identity }, bytes) => {
    const at = Buffer.from(bytes).indexOf("hello");
    if (identity.nodeId !== victim!.id || at < 0 || flipped > 0) return;
    bytes[at]! ^= 1;
    flipped += 1;
  };
  await propose(cluster, "hello");
  await level(cluster);
  expect([flipped, victim!.instance!.machine.entries.at(-1)]).toEqual([1, "1 hello"]);
});

test("a snapshot with a flipped bit is discarded", () =>
  inProcess(async (ports) => {
    const opened: Opened[] = [];
    sendSnapshot(
      checkedConnection(connectionTo(opened), compression),
      snapshotOf(bytesOf("a"), bytesOf("b")),
      () => {},
    );
    for (const flipped of [undefined, 0, 1, 2]) {
      const received: unknown[] = [];
      const stream: PeerStream<never> = { send: () => true, close: () => {} };
      const events = checkedEvents(
        receiveSnapshot(from, stream, (message) => received.push(message)),
        stream,
        ports,
      );
      for (const [at, piece] of opened[0]!.sent.entries()) {
        const bytes = piece.slice();
        if (at === flipped) bytes[bytes.length - 1]! ^= 1;
        events.message(bytes);
      }
      events.closed(undefined);
      expect(received).toHaveLength(flipped === undefined ? 1 : 0);
    }
  }));

/** The acceptor of node 2's streams, and the messages it received. */
function listening({ clock, logger }: TestPorts) {
  const heard: Message[] = [];
  const none = () => {};
  const events = {
    message: (message: Message) => void heard.push(message),
    restarted: none,
    disconnected: none,
    unreachable: none,
    snapshotFailed: none,
  };
  const peers = new Peers({ clock, logger, compression, connect: () => connectionTo([]) }, events);
  peers.setMembers([{ nodeId: 2, address: "node-2:7071" }]);
  const accept = (incarnation: string) =>
    peers.acceptQuorum({ ...from, incarnation }, { send: () => true, close: none });
  return { heard, peers, accept };
}

test("a replaced incarnation is rejected", () =>
  inProcess(async (ports) => {
    const { heard, peers, accept } = listening(ports);
    const old = accept("old");
    accept("new");
    expect(() => accept("old")).toThrow("two controller processes used the same node id");
    expect(() => peers.acceptSnapshot({ ...from, incarnation: "old" }, { send: () => true, close: () => {} })).toThrow(
      ClusterError,
    );
    const vote = withChecksum(
      encodeMessage({ kind: "vote-response", granted: true, from: 2, to: 1, term: 7 }),
      compression,
    );
    old.message(vote);
    expect(heard).toEqual([]);
    accept("new").message(vote);
    expect(heard).toHaveLength(1);
  }));

test("the last hundred incarnations of a member are tracked", () =>
  inProcess(async (ports) => {
    const { accept } = listening(ports);
    for (let instance = 0; instance <= 100; instance += 1) accept(`${instance}`);
    expect(() => accept("1")).toThrow("two controller processes used the same node id");
    expect(() => accept("0")).not.toThrow();
  }));

test("an older incarnation is accepted after the newer is disconnected for ten seconds", () =>
  inProcess(async (ports) => {
    const { accept } = listening(ports);
    accept("living");
    // Opened before, by one that has ended since, and overtaken.
    accept("dead").closed(undefined);
    await sleep(ports.clock, 9_900);
    expect(() => accept("living")).toThrow("two controller processes used the same node id");
    await sleep(ports.clock, 100);
    expect(() => accept("living")).not.toThrow();
  }));

test("a member that is far behind gets a snapshot of several megabytes, also when its stream breaks on the way", async () => {
  using cluster = await three({ delayMs: 5, streamMessagesMax: 1 });
  await level(cluster);
  const { world, network } = cluster;
  const [behind] = followers(cluster);
  behind!.kill("process");
  const large = "x".repeat(1_000_000);
  for (const text of ["a", "b", "c"]) await propose(cluster, text + large);
  // So many that none of those that were missed is kept.
  for (let number = 0; number < 1_100; number += 100)
    await propose(cluster, ...Array.from({ length: 100 }, (_, at) => `${number + at}`));
  const { quorum, machine } = cluster.leader!.instance!;
  await world.run(quorum!.saveSnapshot(machine.toSnapshot(2)));
  behind!.start();
  await world.runFor(60);
  network.breakStreams(({ from, to }) => from.identity.nodeId === behind!.id || to.identity.nodeId === behind!.id);
  expect(cluster.installedCount).toBe(0);
  await level(cluster);
  expect(cluster.installedCount).toBe(1);
});

test("a wrong sender or invalid message closes the stream, and non-members are limited", async () => {
  using cluster = await three();
  await level(cluster);
  const [member] = followers(cluster);
  const { quorum } = member!.instance!;
  const leader = cluster.leader!.id;
  const other = followers(cluster)[1]!.id;
  const speak = (bytes: Uint8Array) => {
    const closedWith: (ClusterError | undefined)[] = [];
    const stream: PeerStream<never> = { send: () => true, close: (error) => closedWith.push(error) };
    quorum!.acceptQuorum({ clusterId: "c", nodeId: other, incarnation: "x" }, stream).message(bytes);
    return closedWith[0]?.message;
  };
  const encoded = (message: Message) => withChecksum(encodeMessage(message), compression);
  const heartbeat = { kind: "heartbeat", to: member!.id, term: 9, commitIndex: 0, round: 0 } as const;
  expect(speak(encoded({ ...heartbeat, from: leader }))).toBe(`node ${other} sent a message as node ${leader}`);
  expect(speak(withChecksum(bytesOf("?"), compression))).toBe(
    "unsupported Raft message version 63; this node supports 2",
  );
  expect(speak(encoded({ ...heartbeat, from: other, to: 7 }))).toBe("it is for node 7");
  expect(member!.node.logBook.text().match(/invalid Raft message/g)).toHaveLength(3);

  const stream: PeerStream<never> = { send: () => true, close: () => {} };
  const stranger = { clusterId: "c", nodeId: 9, incarnation: "x" };
  // This node may be behind, and one of them its leader.
  for (let nodeId = 10; nodeId < 26; nodeId += 1) quorum!.acceptQuorum({ ...stranger, nodeId }, stream);
  expect(() => quorum!.acceptQuorum(stranger, stream)).toThrow(
    "node 9 is not a quorum member, and too many non-members are connected: 10, 11",
  );
  await cluster.world.run(quorum!.close());
  expect(() => quorum!.acceptQuorum({ ...stranger, nodeId: other }, stream)).toThrow(
    "has not started or is shutting down",
  );
});

test("a controller accepts at most 10,000 messages during a disk stall", async () => {
  using cluster = await three({ streamMessagesMax: 100_000 });
  await level(cluster);
  const { world, promises } = cluster;
  const [member, other] = followers(cluster);
  const leader = cluster.leader!.id;
  const stream: PeerStream<never> = { send: () => true, close: () => {} };
  const spoken = { from: other!.id, to: member!.id, term: 2 };
  const events = member!.instance!.quorum!.acceptQuorum(
    { clusterId: "c", nodeId: other!.id, incarnation: "x" },
    stream,
  );
  member!.node.disk.stall(1_000);
  // After a leadership transfer, the node has a term to persist and heartbeats to acknowledge.
  const say = (body: MessageBody) => events.message(withChecksum(encodeMessage({ ...spoken, ...body }), compression));
  say({ kind: "append", prevIndex: 0, prevTerm: 0, entries: [], commitIndex: 0 });
  for (let round = 0; round < 12_000; round += 1) say({ kind: "heartbeat", commitIndex: 0, round });
  cluster.member(leader).kill("process");
  const before = promises.saidCount;
  await world.runFor(1_500);
  expect(promises.saidCount - before).toBeGreaterThan(9_000);
  expect(promises.saidCount - before).toBeLessThan(10_500);
});
