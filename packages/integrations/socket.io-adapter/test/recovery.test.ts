import { describe, expect, test } from "vitest";
import { Client, eventually } from "./servers.ts";
import { recovering, startSharedCluster } from "./shared-cluster.ts";

const { startPair } = await startSharedCluster();

describe.concurrent("recovery", () => {
  test("replays only the client's missed packets, once, on any server", async () => {
    const { one, two } = await startPair(recovering);
    const client = await Client.connect(one, ["a"]);
    const { id } = client.socket;
    const socket = one.io.sockets.sockets.get(id!)!;
    socket.data = { avatar: Buffer.from([1]) };
    two.io.to("b").emit("m", "before it joined");
    await two.io.fetchSockets();
    await socket.join("b");
    two.io.to("a").emit("m", 1);
    await client.expect([1]);
    await client.drop();
    two.io.to(["a", "b"]).emit("m", Buffer.from("2"));
    two.io.to("c").emit("m", "another room");
    two.io.except("a").emit("m", "excepted");
    two.io.of("/other").emit("m", "another namespace");
    two.io.volatile.emit("m", "volatile");
    two.io.to(id!).emit("m", 3);
    expect(await client.moveTo(two)).toBe(true);
    expect(two.io.sockets.sockets.get(id!)).toMatchObject({ data: socket.data, rooms: new Set([id, "a", "b"]) });
    await client.drop();
    expect(await client.moveTo(one)).toBe(true);
    one.io.emit("m", 4);
    await client.expect([1, Buffer.from("2"), 3, 4]);
  });

  test("a change of rooms beside an emit neither hides that packet from a recovery nor adds it", async () => {
    const { one, two } = await startPair(recovering);
    const [leaver, joiner] = await Promise.all([Client.connect(one, ["game"]), Client.connect(one)]);
    const [left, joined] = [leaver, joiner].map(({ socket }) => one.io.sockets.sockets.get(socket.id!)!);
    leaver.vanish();
    one.io.to("game").emit("m", "game over");
    void left!.leave("game");
    void joined!.join("game");
    await one.io.fetchSockets();
    await joiner.drop();
    expect(await leaver.moveTo(two)).toBe(false);
    expect(await joiner.moveTo(two)).toBe(true);
    two.io.to("game").emit("m", "next");
    await joiner.expect(["next"]);
  });

  test("a client that keeps moving under load gets every packet once, also through slow middleware", async () => {
    const { one, two } = await startPair({ connectionStateRecovery: { skipMiddlewares: false } });
    for (const { io } of [one, two]) io.use((_, next) => void setTimeout(next, 10));
    const client = await Client.connect(one);
    let count = 0;
    const timer = setInterval(() => {
      one.io.emit("m", count++);
      one.io.local.emit("local");
    }, 1);
    try {
      for (const [round, app] of [two, one, one, two, two, one, two, one].entries()) {
        if (round % 2 === 0) client.vanish();
        else await client.drop();
        expect(await client.moveTo(app)).toBe(true);
      }
    } finally {
      clearInterval(timer);
    }
    await client.expect(Array.from({ length: count }, (_, at) => at));
    expect(await two.io.fetchSockets()).toHaveLength(1);
  });

  test("a quiet client outlasts the history, and one whose packets are gone is not recovered", async () => {
    const { one, two } = await startPair(recovering, { recoveryBytesMax: 20_000 });
    const [quiet, late] = await Promise.all([Client.connect(one, ["quiet"]), Client.connect(one, ["busy"])]);
    two.io.emit("m", 1);
    await Promise.all([quiet.expect([1]), late.expect([1])]);
    await late.drop();
    for (let at = 0; at < 100; at += 1) two.io.to("busy").emit("m", at);
    await two.io.fetchSockets();
    await quiet.drop();
    two.io.to("quiet").emit("m", 2);
    expect(await Promise.all([quiet.moveTo(two), late.moveTo(two)])).toEqual([true, false]);
    await quiet.expect([1, 2]);
    expect(late.received).toEqual([1]);
  });

  test("a client that was disconnected on purpose, or for too long, is not recovered", async () => {
    const { one, two } = await startPair({ connectionStateRecovery: { maxDisconnectionDuration: 100 } });
    const [kicked, expired] = await Promise.all([Client.connect(one), Client.connect(one)]);
    await two.io.fetchSockets();
    await expired.drop();
    await eventually(async () => expect(await two.io.fetchSockets()).toHaveLength(1));
    await new Promise((resolve) => setTimeout(resolve, 150));
    one.io.disconnectSockets();
    expect(await Promise.all([kicked.moveTo(two), expired.moveTo(two)])).toEqual([false, false]);
  });

  test("a logout or a ban holds for a client that is away, and for no other", async () => {
    const { one, two } = await startPair(recovering);
    const rooms = [["ada"], ["bob", "secret"], ["eve", "secret"], ["bob"]];
    const clients = await Promise.all(rooms.map((joined) => Client.connect(one, joined)));
    await one.io.fetchSockets();
    await Promise.all(clients.map((client) => client.drop()));
    await eventually(() => expect(one.io.sockets.sockets.size).toBe(0));
    two.io.in("ada").disconnectSockets();
    two.io.in("bob").socketsLeave("secret");
    two.io.to("secret").emit("m", "secret");
    expect(await Promise.all(clients.map((client) => client.moveTo(two)))).toEqual([false, false, true, true]);
    two.io.emit("m", "end");
    await Promise.all(clients.map((client, at) => client.expect(at === 2 ? ["secret", "end"] : ["end"])));
  });

  test("an old offset does not fetch the past of a room that a middleware added", async () => {
    const { one, two } = await startPair({ connectionStateRecovery: { skipMiddlewares: false } });
    two.io.use((socket, next) => {
      void socket.join("staff");
      next();
    });
    const client = await Client.connect(one);
    await one.io.fetchSockets();
    await client.drop();
    two.io.emit("m", 1);
    two.io.to("staff").emit("m", "before it joined");
    expect(await client.moveTo(two)).toBe(true);
    await client.expect([1]);
    await client.drop();
    Object.assign(client.socket, { _lastOffset: undefined });
    expect(await client.moveTo(two)).toBe(false);
    expect(client.received).toEqual([1]);
  });

  test("in a rolling deploy, a client that reaches a closing server recovers on the next", async () => {
    const { one, two, start } = await startPair(recovering);
    const client = await Client.connect(one, ["a"]);
    await one.io.fetchSockets();
    await one.io.close();
    two.io.to("a").emit("m", 1);
    two.io.engine.on("connection", (connection) => connection.once("message", () => void two.io.close()));
    void client.moveTo(two);
    await eventually(() => expect(two.io.httpServer.listening).toBe(false));
    await eventually(() => expect(client.socket.io.engine.readyState).toBe("closed"));
    expect(await client.moveTo(await start())).toBe(true);
    await client.expect([1]);
  });

  test("after the topic is deleted, clients get new sessions and the servers carry on", async () => {
    const { one, two, topic } = await startPair(recovering, { timeoutMs: 2_000 });
    const client = await Client.connect(two);
    await one.io.timeout(20_000).fetchSockets();
    await one.varve.admin.deleteTopic(topic);
    expect(await client.moveTo(two)).toBe(false);
    await eventually(() => expect(one.errors.join()).toMatch("packets were lost"));
    one.io.emit("m", 1);
    await client.expect([1]);
  });
});
