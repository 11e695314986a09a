// ZMTP as bytes, for what libzmq never sends: version 3.0, split input, bad frames. Also logins and ACLs.

import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { startCluster } from "@varve/testing";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { FrameParser } from "../src/codec.ts";

const admin = { username: "admin", password: "admin-password" };
const cluster = await startCluster({
  brokers: 1,
  enable: ["zeromq"],
  superUser: admin,
  config: { "zeromq.jobs.topic": "work" },
});
afterAll(() => cluster[Symbol.asyncDispose]());
const varve = await cluster.connect();

// All text here has one character per byte.
const short = (text: string): string => String.fromCharCode(text.length) + text;
const command = (name: string, body = ""): string => `\x04${short(short(name) + body)}`;
const message = (...frames: string[]): string =>
  frames.map((frame, at) => (at < frames.length - 1 ? "\x01" : "\0") + short(frame)).join("");
const greeting = (mechanism: string, minor = 1): string =>
  `\xff${"\0".repeat(8)}\x7f\x03${String.fromCharCode(minor)}${mechanism}`.padEnd(64, "\0");
const metadata = (type: string): string => `${short("socket-TYPE")}\0\0\0${short(type)}`;
const handshake = (type: string, minor = 1, { username, password } = admin): string =>
  greeting("PLAIN", minor) + command("HELLO", short(username) + short(password)) + command("INITIATE", metadata(type));

class Wire {
  readonly socket: Socket;
  readonly closed: Promise<unknown>;
  received = "";

  constructor(bytes: string) {
    const [host, port] = cluster.protocolAddresses.zeromq[0]!.split(":");
    this.socket = connect(Number(port), host!).setEncoding("latin1");
    this.socket.on("data", (text) => {
      this.received += text;
    });
    this.closed = once(this.socket, "close");
    onTestFinished(() => void this.socket.destroy());
    this.write(bytes);
  }

  write(bytes: string): void {
    this.socket.write(bytes, "latin1");
  }

  async until(bytes: string): Promise<void> {
    while (!this.received.includes(bytes)) await once(this.socket, "data");
  }

  /** Resolves once the node has handled all earlier input. */
  async ping(context: string): Promise<void> {
    this.write(command("PING", `\0\0${context}`));
    await this.until(command("PONG", context));
  }
}

test("the parser gives the same result byte by byte, with a command inside a message", () => {
  const long = `\x02\0\0\0\0\0\0\x01\x00${"x".repeat(256)}`;
  const bytes = Buffer.from(`\x01${short("a")}${command("PING", "\0\0")}\x01\0${long}${message("b")}`, "latin1");
  for (const step of [1, 7, bytes.length]) {
    const parser = new FrameParser();
    const seen: unknown[] = [];
    const listener = {
      command: (name: string) => void seen.push(name),
      message: (frames: readonly Uint8Array[]) => void seen.push(frames.map(String)),
    };
    for (let start = 0, end = step; start < bytes.length;) {
      const size = parser.next(bytes.subarray(start, end), 0, listener);
      if (size === 0) end += step;
      start += size;
    }
    expect(seen).toEqual(["PING", ["a", "", "x".repeat(256)], ["b"]]);
  }
});

test("ZMTP 3.0 clients subscribe by messages, which are counted", async () => {
  const changes = ["\x01a", "\x01a", "\x00a", "\x01b", "\x00b", "\x00never", "\x01end"];
  const subscriber = new Wire(handshake("SUB", 0) + changes.map((change) => message(change)).join(""));
  await subscriber.ping("1");
  await subscriber.ping("2");
  const publisher = new Wire(handshake("PUB", 0));
  await publisher.until(message("\x01"));
  publisher.socket.end(message("b", "1") + message("a", "2") + message("end"), "latin1");
  await subscriber.until(message("end"));
  expect(subscriber.received.split(command("PONG", "2"))[1]).toBe(message("a", "2") + message("end"));
});

test("a worker that ignores its first PING gets no job, and one with ZMTP 3.0 needs no PING", async () => {
  const silent = new Wire(handshake("PULL"));
  await silent.until(command("PING", "\0\0probe"));
  new Wire("").socket.end(handshake("PUSH") + message("1") + message("2") + message("3"), "latin1");
  const worker = new Wire(handshake("PULL", 0));
  for (const job of ["1", "2", "3"]) await worker.until(message(job));
  await cluster.drained("zeromq");
  await silent.ping("end");
  expect(silent.received.split("probe")[1]).toBe(command("PONG", "end"));
  worker.socket.end();
  await worker.closed;
});

test("a worker that gets stuck and dies loses only the jobs that it confirmed", async () => {
  const jobs = ["a", "b", "c", "d", "e", "f"].map((name) => `job ${name}`);
  const stuck = new Wire(handshake("PULL"));
  await stuck.until(command("PING", "\0\0probe"));
  stuck.write(command("PONG", "probe"));
  new Wire(handshake("PUSH") + jobs.map((job) => message(job)).join(""));
  await stuck.until(command("PING", "\0\x001"));
  const confirmed = jobs.filter((job) => stuck.received.includes(job));
  stuck.write(command("PONG", "1"));
  await expect.poll(() => stuck.received.split("PING").length, { timeout: 30_000 }).toBe(4);
  stuck.socket.resetAndDestroy();
  const worker = new Wire(handshake("PULL", 0));
  const rest = jobs.filter((job) => !confirmed.includes(job));
  for (const job of rest) await worker.until(message(job));
  await cluster.drained("zeromq");
  expect([confirmed.length, worker.received.includes(confirmed[0]!)]).toEqual([1, false]);
});

test("a job that is still in the node's output when its worker dies is delivered again", async () => {
  const stuck = new Wire(handshake("PULL", 0));
  await stuck.until("READY");
  stuck.socket.pause();
  // More than the kernels buffer.
  await varve.admin.alterConfigs("work", { set: { "max.message.bytes": 8_388_608 } });
  await expect.poll(() => varve.send("work", { value: "x".repeat(8_000_000) }), { timeout: 30_000 }).toBeDefined();
  await expect.poll(() => stuck.socket.readableLength, { timeout: 30_000 }).toBeGreaterThan(0);
  stuck.socket.resetAndDestroy();
  const worker = new Wire(handshake("PULL", 0));
  await expect.poll(() => worker.received.length, { timeout: 30_000 }).toBeGreaterThan(8_000_000);
  await cluster.drained("zeromq");
});

test.each([
  ["a PAIR socket", handshake("PAIR"), "PAIR sockets are not supported; use PUB, XPUB"],
  ["CURVE", greeting("CURVE"), "CURVE is not supported; use NULL or PLAIN"],
  ["no login", greeting("NULL") + command("READY", metadata("SUB")), short("400")],
  ["a wrong password", handshake("SUB", 1, { ...admin, password: "wrong" }), short("400")],
  ["no socket type", greeting("NULL") + command("READY"), "no Socket-Type"],
  ["a truncated property", greeting("NULL") + command("READY", "\x01a\xff\xff\xff\xff"), "is truncated"],
  ["a message before READY", greeting("NULL") + message("x"), "expected READY, not a message"],
  ["a large frame before the login", `${greeting("NULL")}\x02\0\0\0\0\0\x10\0\0`, "exceeds the limit"],
  ["a huge length", `${handshake("PUB")}\x02${"\xff".repeat(8)}`, "a message exceeds"],
  ["too many frames", handshake("PUB") + "\x01\0".repeat(1_024), "more than 1024 frames"],
  ["reserved flags", `${handshake("PUB")}\x80\0`, "invalid flags 0x80"],
  ["an empty command", `${handshake("PUB")}\x04\0`, "name is truncated"],
  ["an unknown command", handshake("SUB") + command("JOIN", "x"), "JOIN is not supported"],
  ["a message from a worker", handshake("PULL") + message("x"), "cannot send messages"],
  ["a message over the topic's limit", `${handshake("PUB")}\x02\0\0\0\0\0\x20\0\0${"x".repeat(2 ** 21)}`, "not stored"],
])("%s gets an ERROR, and the connection closes", async (_, bytes, reason) => {
  const wire = new Wire(bytes);
  await wire.closed;
  expect(wire.received.split("\x05ERROR")[1]).toContain(reason);
});

test.each([
  ["\x01\0", "ZMTP 1.0 or another protocol"],
  [`\xff${"\0".repeat(8)}\x7f\x01\x02`, "ZMTP 2.0"],
  [handshake("SUB") + command("PING", "\0\x01"), "sent nothing for 100 ms"],
])("an old version, or silence after a PING, closes the connection with a log line (%#)", async (bytes, cause) => {
  await new Wire(bytes).closed;
  expect(cluster.log(1)).toContain(cause);
});

test("a user with one key prefix can use no other, and no jobs", async () => {
  const device = { username: "device", password: "device-password" };
  await varve.admin.security.createUser(device.username, device.password);
  const acl = { principal: "User:device", resourceType: "topic", resourceName: "zeromq", keyPrefix: "own/" } as const;
  await varve.admin.security.createAcls((["read", "write"] as const).map((operation) => ({ ...acl, operation })));
  const subscriber = new Wire(handshake("SUB", 1, device) + command("SUBSCRIBE"));
  await subscriber.ping("1");
  await subscriber.ping("2");
  await varve.send("zeromq", [{ key: "other/1", value: "secret" }, { value: "own/ secret without a key" }]);
  new Wire(handshake("PUB", 1, device) + message("own/1", "mine"));
  await subscriber.until(message("own/1", "mine"));
  expect(subscriber.received).not.toContain("secret");
  for (const [type, bytes, reason] of [
    ["SUB", command("SUBSCRIBE", "other/"), "was denied"],
    ["PUB", message("other/1", "x"), "was not stored"],
    ["PUB", message("own/ without a key"), "was not stored"],
    ["PUSH", "", short("400")],
    ["PULL", "", short("400")],
    ["REQ", "", short("400")],
    ["REP", "", short("400")],
  ] as const) {
    const wire = new Wire(handshake(type, 1, device) + bytes);
    await wire.closed;
    expect(wire.received.split("\x05ERROR")[1]).toContain(reason);
  }
});

test("a REQ socket gets one reply to its latest request, with only the permission to write requests", async () => {
  const caller = { username: "caller", password: "caller-password" };
  await varve.admin.security.createUser(caller.username, caller.password);
  const acl = { principal: "User:caller", resourceType: "topic", resourceName: "zeromq.requests" } as const;
  await varve.admin.security.createAcls([{ ...acl, operation: "write" }]);
  const subscriber = new Wire(handshake("SUB") + command("SUBSCRIBE"));
  await subscriber.ping("1");
  await subscriber.ping("2");
  const requester = new Wire(handshake("REQ", 1, caller) + message("", "first"));
  const server = new Wire(handshake("REP", 0));
  await server.until(message("", "first"));
  const [address] = /[\w-]{22}\/(?=1)/.exec(server.received)!;
  server.write(message(`${address}1`, "", "one") + message(`${address}1`, "", "one again") + message("no address"));
  await requester.until(message("", "one"));
  requester.write(message("", "second"));
  await server.until(message(`${address}2`, "", "second"));
  server.write(message(`${address}1`, "", "one late") + message(`${address}2`, "", "two"));
  await requester.until(message("", "two"));
  expect(requester.received.split("ROUTER")[1]).toBe(message("", "one") + message("", "two"));
  await subscriber.ping("3");
  expect(subscriber.received).not.toContain(address);
});
