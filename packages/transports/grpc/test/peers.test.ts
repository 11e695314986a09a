// Streams between nodes under crashes, stalls, power loss, invalid callers and network faults.

import type { ClusterApi, PeerConnection } from "@varve/api";
import { ClusterError } from "@varve/model";
import { callerMessage, produceMethod, quorumMethod, replicateMethod, snapshotMethod } from "@varve/proto";
import { pattern, sameBytes } from "@varve/runtime/contract";
import { openGatekeeper } from "@varve/security";
import { drawFaults } from "@varve/sim";
import { expect, test } from "vitest";
import {
  connectPeers,
  Health,
  handshakeMsMax,
  peerCloseMsMax,
  peerContentBytesMax,
  peerDisconnectMsMax,
  peerSilenceMsMax,
  serveGrpc,
} from "../src/index.ts";
import { helloTo } from "../src/peers/handshake.ts";
import { type AnyPeerEnd, identityOf, PeerEnd } from "./peer-fixtures.ts";
import { RecordedStream } from "./rig.ts";
import { inPeersWorld, type PeersWorld } from "./simulated-peers.ts";

function presenceOf({ peer }: PeersWorld): AnyPeerEnd {
  const end: AnyPeerEnd = new PeerEnd();
  return end.attach(() => peer.openPresence(end));
}

function quorumOf({ peer }: PeersWorld): AnyPeerEnd {
  const end: AnyPeerEnd = new PeerEnd();
  return end.attach(() => peer.openQuorum(end));
}

/** The time from `act` until the stream closes at this end. */
async function heardAfterMs({ world }: PeersWorld, end: AnyPeerEnd, act: () => void): Promise<number> {
  const beginMs = world.nowMs;
  act();
  await world.runUntil(() => end.end !== undefined, 60_000);
  expect(end.end?.error?.code).toBe("NETWORK_EXCEPTION");
  return world.nowMs - beginMs;
}

test("an idle liveness stream stays open, and ends as soon as the peer process does", () =>
  inPeersWorld(async (scene) => {
    const presence = presenceOf(scene);
    await scene.world.runFor(3_600_000);
    expect(presence.end).toBeUndefined();
    expect(await heardAfterMs(scene, presence, () => scene.server.kill("process"))).toBeLessThan(5);
  }));

test("endPresence closes current and future liveness streams cleanly, and no others", () =>
  inPeersWorld(async (scene) => {
    const { listener, world } = scene;
    const [presence, quorum] = [presenceOf(scene), quorumOf(scene)];
    await world.runFor(100);
    listener.endPresence();
    await world.runFor(100);
    expect([presence.end, quorum.end]).toEqual([{ error: undefined }, undefined]);
    const later = presenceOf(scene);
    await world.runFor(5);
    expect(later.end).toEqual({ error: undefined });
  }));

test.each([2_000, 5_900])(
  "a process that stalls for %i ms loses no stream, and what was sent to it arrives",
  (stallMs) =>
    inPeersWorld(async (scene) => {
      const { world, server, node } = scene;
      const [presence, quorum] = [presenceOf(scene), quorumOf(scene)];
      // Stalls begin at any point between two keepalive pings.
      for (let round = 0; round < 8; round += 1) {
        await world.runFor(1_700);
        server.pause(stallMs);
        quorum.send(pattern(10, round));
        await world.runFor(stallMs + 100);
      }
      expect([presence.end, quorum.end]).toEqual([undefined, undefined]);
      expect(node.accepted[0]?.end.messages.length).toBe(8);
    }),
);

test("a liveness stream to a stalled process opens, and stays silent until the process ends", () =>
  inPeersWorld(async (scene) => {
    scene.server.pause(4_000);
    const presence = presenceOf(scene);
    await scene.world.runFor(5_000);
    expect(presence.end).toBeUndefined();
  }));

test("streams to a machine that lost power end after 6 to 12 s", () =>
  inPeersWorld(async (scene) => {
    const presence = presenceOf(scene);
    await scene.world.runFor(1_000);
    const heardMs = await heardAfterMs(scene, presence, () => scene.server.kill("power"));
    expect(heardMs).toBeGreaterThan(peerSilenceMsMax / 2);
    expect(heardMs).toBeLessThan(peerSilenceMsMax + 10);
  }));

test("a liveness stream fails at once without a listener, and stays open with one", () =>
  inPeersWorld(async (scene) => {
    scene.server.kill("process");
    expect(await heardAfterMs(scene, presenceOf(scene), () => {})).toBeLessThan(5);
    await scene.revive();
    const presence = presenceOf(scene);
    await scene.world.runFor(1_000);
    expect(presence.end).toBeUndefined();
  }));

test.each([1, 2, 3, 4, 5, 6])(
  "a liveness stream is open exactly while the process lives, across crashes and stalls, seed %i",
  (seed) =>
    inPeersWorld(
      async (scene) => {
        const { world, server } = scene;
        const random = world.random.stream("script");
        let presence = presenceOf(scene);
        for (let step = 0; step < 60; step += 1) {
          if (random.chance(0.3)) {
            server.kill("process");
            await world.runFor(5);
            expect(presence.end?.error?.code).toBe("NETWORK_EXCEPTION");
            presence = presenceOf(scene);
            await world.runFor(5);
            expect(presence.end?.error?.code).toBe("NETWORK_EXCEPTION");
            await world.runFor(random.exponential(5_000));
            await scene.revive();
            presence = presenceOf(scene);
          } else {
            const stallMs = random.integer(1, peerSilenceMsMax / 2 - 1);
            server.pause(stallMs);
            await world.runFor(stallMs + 1);
          }
          await world.runFor(random.exponential(10_000));
          expect(presence.end).toBeUndefined();
        }
      },
      { seed },
    ),
);

test("a stream without a Hello ends after 10 s and never reaches the API", () =>
  inPeersWorld(async ({ world, node, connectBare, server }) => {
    const mute = new RecordedStream(connectBare(), quorumMethod);
    await world.runFor(handshakeMsMax - 100);
    expect(mute.status).toBeUndefined();
    await world.runFor(200);
    expect(mute.status).toMatchObject({ error: "REQUEST_TIMED_OUT", message: expect.stringContaining("no Hello") });
    expect(node.accepted).toEqual([]);
    expect(server.ports.metrics.value("varve_cluster_streams")).toBe(0);
  }));

const handshake = callerMessage.encode({ hello: helloTo(2, identityOf(1)) });

test.each([
  ["a first message that is none", [Uint8Array.of(10, 200)], /not a CallerMessage/],
  [
    "a first message without a hello",
    [callerMessage.encode({ content: new Uint8Array(3) })],
    /must start with a Hello/,
  ],
  ["a later message that is none", [handshake, Uint8Array.of(26, 5)], /not a protobuf message/],
  ["an end before the hello", [], /ended before/],
])("%s ends its stream with INVALID_REQUEST, and no other", (_, messages, what) =>
  inPeersWorld(async (scene) => {
    const { world, node, connectBare, server } = scene;
    const bystander = quorumOf(scene);
    await world.runUntil(() => node.accepted.length === 1, 1_000);
    const liar = new RecordedStream(connectBare(), replicateMethod);
    for (const message of messages) liar.write(message);
    liar.stream.end();
    await world.runUntil(() => liar.status !== undefined, 1_000);
    expect(liar.status).toMatchObject({ error: "INVALID_REQUEST", message: expect.stringMatching(what) });
    for (const { end } of node.accepted.slice(1)) expect(end.end?.error?.code).toBe("INVALID_REQUEST");
    expect(server.ports.metrics.value("varve_cluster_refusals_total", { reason: "malformed" })).toBe(1);
    bystander.send(pattern(5));
    await world.runUntil(() => node.accepted[0]!.end.messages.length === 1, 1_000);
  }),
);

test("a message in the wrong direction, or an undecodable one, ends the stream with an error", () =>
  inPeersWorld(async ({ world, node, peer, connectBare }) => {
    const talker = new RecordedStream(connectBare(), "/varve.v1.Cluster/Metadata");
    talker.write(handshake);
    talker.write(callerMessage.encode({ content: pattern(3) }));
    await world.runUntil(() => talker.status !== undefined, 1_000);
    expect(talker.status).toMatchObject({
      error: "INVALID_REQUEST",
      message: expect.stringContaining("accepts no messages after the Hello"),
    });
    const follower: AnyPeerEnd = new PeerEnd();
    follower.attach(() => peer.openMetadata(follower));
    await world.runUntil(() => node.accepted.length === 2, 1_000);
    node.accepted[1]!.end.send({ kind: "entry", index: -1, records: pattern(3) });
    await world.runUntil(() => follower.end !== undefined && node.accepted[1]!.end.end !== undefined, 1_000);
    expect([follower.end?.error?.code, node.accepted[1]!.end.end?.error?.code]).toEqual([
      "INVALID_REQUEST",
      "INVALID_REQUEST",
    ]);
  }));

test("an oversized message violates an invariant and is not sent", () =>
  inPeersWorld(async (scene) => {
    const quorum = quorumOf(scene);
    quorum.send(new Uint8Array(peerContentBytesMax));
    await scene.world.runUntil(() => scene.node.accepted[0]?.end.messages.length === 1, 10_000);
    expect(() => quorum.send(new Uint8Array(peerContentBytesMax + 1))).toThrow(/the limit is 16711680/);
  }));

test("a connection over the limit is rejected until another ends", () =>
  inPeersWorld(
    async (scene) => {
      const { world, connectBare } = scene;
      const presence = presenceOf(scene);
      const second = connectBare();
      const open = () => {
        const stream = new RecordedStream(second, quorumMethod);
        stream.write(handshake);
        return stream;
      };
      await world.runFor(10);
      const refused = open();
      await world.runUntil(() => refused.status !== undefined, 1_000);
      expect(refused.status).toMatchObject({
        error: "THROTTLING_QUOTA_EXCEEDED",
        message: expect.stringContaining("1 connections"),
      });
      presence.close();
      await world.runUntil(() => presence.end !== undefined, 1_000);
      const taken = open();
      await world.runFor(1_000);
      expect(taken.status).toBeUndefined();
    },
    { limits: { connectionsMax: 1 } },
  ));

test("a full client listener does not affect the cluster listener", () =>
  inPeersWorld(async (scene) => {
    const { world, server, client } = scene;
    const { network, clock, logger, metrics } = server.ports;
    const health = new Health();
    health.set(true);
    const limits = { connectionsMax: 3, streamsMax: 3 };
    const ports = { network, clock, logger, metrics, health, limits };
    const clients = await world.run(
      serveGrpc({ ...ports, gatekeeper: openGatekeeper({ api: {} as ClusterApi }), address: "server:7070" }),
    );
    const flood = Array.from({ length: 50 }, () => {
      const connection = client.ports.network.connect(clients.address, { messageBytesMax: 1_000 });
      return new RecordedStream(connection, produceMethod);
    });
    await world.runUntil(
      () => flood.filter(({ status }) => status?.error === "THROTTLING_QUOTA_EXCEEDED").length === 47,
      1_000,
    );
    const presence = presenceOf(scene);
    const quorum = quorumOf(scene);
    quorum.send(pattern(5));
    await world.runUntil(() => scene.node.accepted[0]?.end.messages.length === 1, 1_000);
    expect(presence.end).toBeUndefined();
  }));

/** A node that takes streams and never ends one. */
async function connectToDeaf({ world, server, client }: PeersWorld): Promise<PeerConnection> {
  const methods = [quorumMethod, snapshotMethod];
  const listening = server.ports.network.listen(
    { address: "server:8000", messageBytesMax: 1_000, streamsPerConnectionMax: 10, methods, bulkMethods: [] },
    () => ({ message() {}, room() {}, ended() {}, closed() {} }),
  );
  await world.run(listening);
  const { network, clock } = client.ports;
  return connectPeers({ network, clock, identity: identityOf(1) }).connect("server:8000", 2);
}

test("an unconfirmed snapshot stream is cancelled 30 s after its close", () =>
  inPeersWorld(async (scene) => {
    const { world } = scene;
    const peer = await connectToDeaf(scene);
    const caller: AnyPeerEnd = new PeerEnd();
    caller.attach(() => peer.openSnapshot(caller));
    await world.runFor(100);
    caller.close();
    await world.runFor(peerCloseMsMax - 100);
    expect(caller.end).toBeUndefined();
    await world.runFor(200);
    expect(caller.end?.error).toMatchObject({
      code: "NETWORK_EXCEPTION",
      message: expect.stringContaining("did not end within 30000 ms"),
    });
  }));

test("other streams report their close at once, even if the peer is stalled", () =>
  inPeersWorld(async (scene) => {
    const { world } = scene;
    const peer = await connectToDeaf(scene);
    const reason = new ClusterError("REQUEST_TIMED_OUT", "it stands still");
    for (const error of [undefined, reason]) {
      const caller: AnyPeerEnd = new PeerEnd();
      caller.attach(() => peer.openQuorum(caller));
      await world.runFor(100);
      caller.close(error);
      await world.runFor(1);
      expect(caller.end).toEqual({ error });
    }
    // What was closed before may yet arrive, but the connection waits for it no longer than half a second.
    const beginMs = world.nowMs;
    await world.run(peer.close());
    expect(Math.round(world.nowMs - beginMs)).toBe(peerDisconnectMsMax);
  }));

test("a reason that is given just before the connection closes still arrives", () =>
  inPeersWorld(async (scene) => {
    const { world, node, peer } = scene;
    const quorum = quorumOf(scene);
    await world.runUntil(() => node.accepted.length === 1, 1_000);
    quorum.close(new ClusterError("INVALID_REQUEST", "no more of this"));
    await world.run(peer.close());
    await world.runUntil(() => node.accepted[0]!.end.end !== undefined, 1_000);
    expect(node.accepted[0]!.end.end?.error).toMatchObject({ code: "INVALID_REQUEST", message: "no more of this" });
  }));

test.each([1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12])(
  "over a network with every fault, seed %i, each end sees exactly one close event, and receives an intact prefix of the messages sent",
  (seed) =>
    inPeersWorld(
      async (scene) => {
        const { world, node } = scene;
        const random = world.random.stream("script");
        const streams: { readonly caller: AnyPeerEnd; sent: number; isClosed: boolean }[] = [];
        for (let step = 0; step < 150; step += 1) {
          const last = streams.at(-1);
          if (last === undefined || last.caller.end !== undefined || random.chance(0.03)) {
            streams.push({ caller: quorumOf(scene), sent: 0, isClosed: false });
          } else if (random.chance(0.05)) {
            last.caller.close(random.chance(0.5) ? undefined : new ClusterError("INVALID_REQUEST", "drawn"));
            last.isClosed = true;
          } else {
            // The stream's number, then the message's: each is told from every other.
            last.caller.send(
              Uint8Array.of(streams.length - 1, last.sent, ...pattern(random.integer(0, 3_000), last.sent)),
            );
            if (!last.isClosed) last.sent += 1;
          }
          await world.runFor(random.exponential(30));
        }
        for (const { caller } of streams) caller.close();
        const ends = [...streams.map(({ caller }) => caller), ...node.accepted.map(({ end }) => end)];
        await world.runUntil(() => ends.every(({ end }) => end !== undefined), 600_000);
        expect(ends.flatMap(({ broken }) => broken)).toEqual([]);
        for (const { end } of node.accepted) {
          const [number] = end.messages[0] ?? [];
          expect(end.messages.map((message: Uint8Array) => [message[0], message[1]])).toEqual(
            end.messages.map((_: Uint8Array, at: number) => [number, at]),
          );
          const isWhole = (message: Uint8Array, at: number) =>
            sameBytes(message.subarray(2), pattern(message.length - 2, at));
          expect(end.messages.every(isWhole)).toBe(true);
          if (number === undefined || end.end?.error !== undefined) continue;
          // An end in order says that all has come.
          expect(end.messages.length).toBe(streams[number]!.sent);
        }
      },
      { seed, faults: drawFaults(seed) },
    ),
);
