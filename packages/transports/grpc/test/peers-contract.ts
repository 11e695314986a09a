// Contract suite for calls and streams between two nodes, on any network.

import type { ControllerApi, LeaderMessage, PeerConnection } from "@varve/api";
import type { TopicId } from "@varve/model";
import { ClusterError, type Offset, uuidToText } from "@varve/model";
import { pattern, quietly, type Rig, sameBytes } from "@varve/runtime/contract";
import { describe, expect, test } from "vitest";
import { replicationMessageBytesMax } from "../src/index.ts";
import { type AnyPeerEnd, identityOf, type PeerStreamName, PeersPlay, type PeersStage } from "./peer-fixtures.ts";

const topicId = uuidToText(new Uint8Array(16).fill(3)) as TopicId;
const subject = { id: { topicId, partition: 2 }, leaderEpoch: 4, generation: 1 };
const attemptsMax = 200;

function batches(highWatermark: number, ...chunks: readonly Uint8Array[]): LeaderMessage {
  const byteLength = chunks.reduce((sum, chunk) => sum + chunk.length, 0);
  const marks = { highWatermark: highWatermark as Offset, logStart: 0 as Offset };
  return { entries: [{ ...subject, ...marks, kind: "batches", chunks, byteLength }] };
}

/** The batches that came, one for each entry that had any or none. */
function arrivedAt({
  messages,
}: AnyPeerEnd): readonly { readonly highWatermark: number; readonly bytes: Uint8Array | undefined }[] {
  return (messages as readonly LeaderMessage[])
    .flatMap(({ entries }) => entries)
    .flatMap((entry) =>
      entry.kind === "batches" ? [{ highWatermark: entry.highWatermark, bytes: entry.chunks[0] }] : [],
    );
}

const streams: readonly PeerStreamName[] = ["quorum", "snapshot", "metadata", "replication"];

export function peersContract(name: string, run: Rig<PeersStage>): void {
  const play = (script: (play: PeersPlay, peer: PeerConnection) => Promise<void>) =>
    run(async (stage, clock) => {
      const opened = new PeersPlay(stage, clock);
      const listener = await opened.listen();
      await script(opened, opened.peers().connect(await stage.route(listener.address), 2));
      await opened.finish();
    });

  describe(`peers contract: ${name}`, () => {
    test("Raft messages arrive intact and in order, with the sender's identity", () =>
      play(async (play, peer) => {
        const [caller, other] = await play.pair(peer, "quorum");
        const sent = [0, 1, 70_000, 5, 2_000_000].map((length) => pattern(length, length));
        for (const bytes of sent) caller.send(bytes);
        await play.until("all messages", () => other.messages.length === sent.length);
        expect(sent.every((bytes, at) => sameBytes(other.messages[at], bytes))).toBe(true);
        expect(play.node.accepted[0]).toMatchObject({ kind: "quorum", from: identityOf(1) });
      }));

    test("a clean close completes a snapshot and confirms it to the sender", () =>
      play(async (play, peer) => {
        const [caller, other] = await play.pair(peer, "snapshot");
        for (let at = 0; at < 40; at += 1) caller.send(pattern(65_536, at));
        caller.close();
        await play.until("both ends are closed", () => caller.end !== undefined && other.end !== undefined);
        expect([caller.end, other.end]).toEqual([{ error: undefined }, { error: undefined }]);
        expect(other.messages.length).toBe(40);
        expect(other.messages.every((bytes: Uint8Array, at: number) => sameBytes(bytes, pattern(65_536, at)))).toBe(
          true,
        );
      }));

    test("metadata comes as it was sent: parts of a snapshot, then entries", () =>
      play(async (play, peer) => {
        const [caller, other] = await play.pair(peer, "metadata");
        const updates = [
          { kind: "snapshot", index: 7, records: pattern(300_000), isLast: false },
          { kind: "snapshot", index: 7, records: pattern(10, 1), isLast: true },
          { kind: "entry", index: 8, records: pattern(30, 2) },
          { kind: "entry", index: 2 ** 40, records: new Uint8Array(0) },
        ];
        for (const update of updates) other.send(update);
        await play.until("all updates", () => caller.messages.length === updates.length);
        const shown = caller.messages.map((update: { records: Uint8Array }) => ({
          ...update,
          records: Uint8Array.from(update.records),
        }));
        expect(shown).toEqual(updates);
      }));

    test("replication runs both ways on one stream, and the largest batch that a topic may allow passes", () =>
      play(async (play, peer) => {
        const [follower, leader] = await play.pair(peer, "replication");
        const ends = { logEnd: 5 as Offset, durableEnd: 3 as Offset };
        const position = { ...subject, ...ends, kind: "position", lastEpoch: undefined };
        follower.send({ entries: [position], creditBytes: 1_000 });
        await play.until("the position", () => leader.messages.length === 1);
        expect(leader.messages).toEqual([{ entries: [position], creditBytes: 1_000 }]);
        const large = pattern(replicationMessageBytesMax);
        leader.send(batches(9, large));
        leader.send(batches(10, pattern(3_000, 1), pattern(20, 2)));
        await play.until("the batches", () => follower.messages.length === 2);
        const [first, second] = arrivedAt(follower);
        expect(sameBytes(first?.bytes, large)).toBe(true);
        expect([second?.highWatermark, second?.bytes?.length]).toEqual([10, 3_020]);
      }));

    test("an oversized message is split, and arrives complete and in order", () =>
      play(async (play, peer) => {
        const [follower, leader] = await play.pair(peer, "replication");
        const entries = [0, 1, 2].flatMap((at) => batches(at, pattern(5_000_000, at)).entries);
        leader.send({
          entries: [...entries, ...Array.from({ length: 1_500 }, (_, at) => batches(at + 3).entries[0]!)],
        });
        await play.until("all entries", () => arrivedAt(follower).length === 1_503);
        const arrived = arrivedAt(follower);
        expect(arrived.map(({ highWatermark }) => highWatermark)).toEqual(Array.from({ length: 1_503 }, (_, at) => at));
        expect([0, 1, 2].every((at) => sameBytes(arrived[at]?.bytes, pattern(5_000_000, at)))).toBe(true);
      }));

    test.each(["up", "down"] as const)(
      "a sender that outpaces the receiver (%s) gets backpressure, then a room event, and loses nothing",
      (way) =>
        play(async (play, peer) => {
          const [caller, other] = await play.pair(peer, way === "up" ? "quorum" : "replication");
          const [writer, reader]: readonly AnyPeerEnd[] = way === "up" ? [caller, other] : [other, caller];
          const message = (at: number) => (way === "up" ? pattern(65_536, at) : batches(at, pattern(65_536, at)));
          let sent = 0;
          const go = () => {
            while (sent < 400) if (!writer!.send(message(sent++))) return;
          };
          writer!.onRoom = go;
          go();
          expect(sent).toBeLessThan(400);
          await play.until("all messages", () => reader!.messages.length === 400);
          const arrived = way === "up" ? reader!.messages : arrivedAt(reader!).map(({ bytes }) => bytes);
          expect(arrived.every((bytes, at) => sameBytes(bytes, pattern(65_536, at)))).toBe(true);
          expect(writer!.rooms).toBeGreaterThan(0);
        }),
    );

    test.each(streams)("%s: either end can close cleanly, and both are notified once", (kind) =>
      play(async (play, peer) => {
        for (const side of [0, 1] as const) {
          const ends = await play.pair(peer, kind);
          ends[side].close();
          ends[side].close(new ClusterError("INVALID_REQUEST", "too late"));
          expect(ends[side].send(new Uint8Array(1) as never)).toBe(true);
          await play.until("both are told", () => ends.every((end) => end.end !== undefined));
          expect(ends.map((end) => end.end)).toEqual([{ error: undefined }, { error: undefined }]);
        }
      }),
    );

    test.each(streams)("%s: a close error reaches the other end", (kind) =>
      play(async (play, peer) => {
        for (const side of [0, 1] as const) {
          const ends = await play.pair(peer, kind);
          ends[side].close(new ClusterError("KAFKA_STORAGE_ERROR", "the disk of π is full"));
          await play.until("both are told", () => ends.every((end) => end.end !== undefined));
          for (const { end } of ends) {
            expect(end?.error?.code).toBe("KAFKA_STORAGE_ERROR");
            expect(end?.error?.message).toContain("the disk of π is full");
          }
        }
      }),
    );

    test("an end may close inside an event, and while it is accepted", () =>
      play(async (play, peer) => {
        const [caller, other] = await play.pair(peer, "quorum");
        other.onMessage = () => other.close();
        caller.send(pattern(1));
        caller.send(pattern(2));
        await play.until("both are told", () => caller.end !== undefined && other.end !== undefined);
        expect(other.messages.length).toBe(1);
        play.node.onAccept = ({ end }) => end.close(new ClusterError("NOT_CONTROLLER", "not now"));
        const [second, refused] = await play.pair(peer, "quorum");
        await play.until("both are told again", () => second.end !== undefined && refused.end !== undefined);
        expect(second.end?.error?.code).toBe("NOT_CONTROLLER");
      }));

    test("an error thrown by the API rejects the stream", () =>
      play(async (play, peer) => {
        play.node.onAccept = () => {
          throw new ClusterError("NOT_CONTROLLER", "ask another node");
        };
        const caller = play.open(peer, "metadata");
        await play.until("the refusal", () => caller.end !== undefined);
        expect(caller.end?.error).toMatchObject({
          code: "NOT_CONTROLLER",
          message: expect.stringContaining("ask another node"),
        });
        expect(play.node.accepted).toEqual([]);
      }));

    test("a wrong cluster id or expected node id is rejected before the API", () =>
      play(async (play, peer) => {
        const calls: string[] = [];
        play.node.controller = { committedIndex: async () => calls.push("committedIndex") };
        const foreign = play.peers(identityOf(1, "another")).connect(peer.address, 2);
        const mistaken = play.peers().connect(peer.address, 5);
        for (const [strange, code, what] of [
          [foreign, "INCONSISTENT_CLUSTER_ID", /node 2 of cluster sediment.*another/],
          [mistaken, "BROKER_NOT_AVAILABLE", /this is node 2, not node 5/],
        ] as const) {
          for (const kind of [...streams, "presence"] as const) {
            const caller = play.open(strange, kind);
            await play.until("the refusal", () => caller.end !== undefined);
            expect(caller.end?.error).toMatchObject({ code, message: expect.stringMatching(what) });
          }
          const call = strange.controller.committedIndex(new AbortController().signal);
          await expect(call).rejects.toMatchObject({ code, message: expect.stringMatching(what) });
        }
        expect([play.node.accepted, calls]).toEqual([[], []]);
      }));

    test("a broken connection ends every stream on both sides with NETWORK_EXCEPTION, presence too, and the next stream makes a new one", () =>
      play(async (play, peer) => {
        const [caller, other] = await play.pair(peer, "replication");
        const presence = play.open(peer, "presence");
        await quietly(play.clock);
        expect(presence.end).toBeUndefined();
        play.stage.cut();
        const ends = [caller, other, presence];
        await play.until("all are told", () => ends.every((end) => end.end !== undefined));
        expect(ends.map((end) => end.end?.error?.code)).toEqual([
          "NETWORK_EXCEPTION",
          "NETWORK_EXCEPTION",
          "NETWORK_EXCEPTION",
        ]);
        await reaches(play, peer);
      }));

    test("a closing listener ends its streams, completes running calls, and is reachable after a restart", () =>
      run(async (stage, clock) => {
        const play = new PeersPlay(stage, clock);
        const listener = await play.listen();
        const peer = play.peers().connect(listener.address, 2);
        let respond: ((index: number) => void) | undefined;
        play.node.controller = { committedIndex: () => new Promise((resolve) => (respond = resolve)) };
        const [caller, other] = await play.pair(peer, "metadata");
        const presence = play.open(peer, "presence");
        const index = peer.controller.committedIndex(new AbortController().signal);
        await play.until("the call has begun", () => respond !== undefined);
        await quietly(clock);
        const closed = listener.close(60_000);
        await play.until("the streams end", () => [caller, other, presence].every((end) => end.end !== undefined));
        expect(caller.end?.error).toMatchObject({
          code: "NETWORK_EXCEPTION",
          message: expect.stringContaining("shutting down"),
        });
        respond!(12);
        expect(await index).toBe(12);
        await closed;
        const late = play.open(peer, "presence");
        await play.until("the late one fails", () => late.end !== undefined);
        expect(late.end?.error?.code).toBe("NETWORK_EXCEPTION");
        await play.listen(listener.address);
        await reaches(play, peer);
        await play.finish();
      }));

    test("two peers for one node share its connection, and closing one leaves the other alone", () =>
      play(async (play, peer) => {
        const peers = play.peers();
        const [one, two] = [peers.connect(peer.address, 2), peers.connect(peer.address, 2)];
        play.node.controller = { committedIndex: () => new Promise(() => {}) };
        const [closing, staying] = [await play.pair(one, "quorum"), await play.pair(two, "quorum")];
        const call = one.controller.committedIndex(new AbortController().signal);
        const outcome = expect(call).rejects.toMatchObject({ code: "NETWORK_EXCEPTION" });
        await one.close();
        await outcome;
        expect(closing[0].end?.error?.code).toBe("NETWORK_EXCEPTION");
        await play.until("the other side is told", () => closing[1].end !== undefined);
        staying[0].send(pattern(9));
        await play.until("the other peer's message", () => staying[1].messages.length === 1);
        const late = play.open(one, "quorum");
        await play.until("a stream of the closed one ends", () => late.end !== undefined);
        await peers.close();
        expect(staying[0].end?.error?.code).toBe("NETWORK_EXCEPTION");
        const after = play.open(peers.connect(peer.address, 2), "quorum");
        await play.until("one that is asked for later is closed", () => after.end !== undefined);
      }));

    test("a failed call keeps its code and message; an abort rejects the call and reaches the controller", () =>
      play(async (play, peer) => {
        const signals: AbortSignal[] = [];
        const controller: Partial<ControllerApi> = {
          removeBroker: () => Promise.reject(new ClusterError("NOT_CONTROLLER", "node 3 leads")),
          committedIndex: (signal) => {
            signals.push(signal);
            return new Promise(() => {});
          },
        };
        play.node.controller = controller;
        const abort = new AbortController();
        await expect(peer.controller.removeBroker(4, abort.signal)).rejects.toMatchObject({
          code: "NOT_CONTROLLER",
          message: expect.stringContaining("node 3 leads"),
        });
        const call = peer.controller.committedIndex(abort.signal);
        await play.until("the call", () => signals.length === 1);
        const reason = new Error("enough");
        abort.abort(reason);
        await expect(call).rejects.toBe(reason);
        await play.until("the controller hears of it", () => signals[0]!.aborted);
        await expect(peer.controller.committedIndex(abort.signal)).rejects.toBe(reason);
      }));
  });
}

/** Opens streams until one is accepted: a transport may fail those that it had begun before it knew of a loss. */
async function reaches(play: PeersPlay, peer: PeerConnection): Promise<void> {
  for (let attempt = 0; attempt < attemptsMax; attempt += 1) {
    const before = play.node.accepted.length;
    const caller = play.open(peer, "quorum");
    await play.until("accepted or failed", () => play.node.accepted.length > before || caller.end !== undefined);
    if (caller.end === undefined) return;
    await quietly(play.clock);
  }
  throw new Error(`no stream was accepted in ${attemptsMax} attempts`);
}
