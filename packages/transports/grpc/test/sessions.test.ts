// Sessions on the listener: what needs a login, the Login stream, and how streams end with their session.

import { fetchMethod, groupMethods, healthMethods, produceMethod, securityMethods } from "@varve/proto";
import { loginMessageBytesMax, loginMsMax, sessionTokenMs } from "@varve/security";
import { expect, test } from "vitest";
import { unaryCallMsMax } from "../src/limits.ts";
import { adminOperations } from "../src/operations/admin.ts";
import { decodeProduceResponse } from "../src/produce/response-codec.ts";
import { sessionMethods } from "../src/server/methods.ts";
import { RecordedStream, stored } from "./rig.ts";
import { basic, fetchRequest, onSecureStage, produceRequest } from "./secure-rig.ts";

const { Login } = securityMethods;
const unauthenticated = { status: "UNAUTHENTICATED", error: "SASL_AUTHENTICATION_FAILED" };
const loginRequest = (mechanism: string, text: string) =>
  Login.request.encode({ mechanism, message: new TextEncoder().encode(text) });

test("without a login, every method but health and Login is rejected", () =>
  onSecureStage(async ({ world, connect }) => {
    const connection = connect();
    const streams = sessionMethods().map((method) => new RecordedStream(connection, method));
    const watch = new RecordedStream(connection, healthMethods.Watch.path);
    watch.write(healthMethods.Watch.request.encode({}));
    await world.runFor(1_000);
    for (const { status } of streams)
      expect(status).toMatchObject({ ...unauthenticated, message: expect.stringContaining("needs a login") });
    expect(watch.messages).toHaveLength(1);
  }));

test("a health watch needs no login for as long as it lasts, and then the deadline applies again", () =>
  onSecureStage(async ({ world, connect, server }) => {
    const unauthenticatedConnections = () => server.ports.metrics.value("varve_unauthenticated_connections");
    const watch = new RecordedStream(connect(), healthMethods.Watch.path);
    watch.write(healthMethods.Watch.request.encode({}));
    await world.runFor(6 * loginMsMax);
    expect([watch.status, unauthenticatedConnections()]).toEqual([undefined, 1]);
    watch.stream.cancel();
    await world.runFor(loginMsMax / 2);
    expect(unauthenticatedConnections()).toBe(1);
    await world.runFor(loginMsMax);
    expect(unauthenticatedConnections()).toBe(0);
  }));

test("a health watch without a request ends, and does not suspend the login deadline", () =>
  onSecureStage(async ({ world, connect, connectAs, server }) => {
    const [halfClosed, silent, loggedIn] = [connect(), connect(), connectAs("alice")].map(
      (connection) => new RecordedStream(connection, healthMethods.Watch.path),
    );
    halfClosed!.stream.end();
    await world.runFor(2 * loginMsMax);
    expect(halfClosed!.status).toMatchObject({ message: "the call ended without a request" });
    expect([silent!.status?.status, server.ports.metrics.value("varve_unauthenticated_connections")]).toEqual([
      "UNAVAILABLE",
      0,
    ]);
    await world.runFor(unaryCallMsMax);
    expect(loggedIn!.status).toMatchObject({ message: `no request within ${unaryCallMsMax} ms` });
  }));

test("a changed password ends the open streams of a connection that used it, and opens no more", () =>
  onSecureStage(async ({ world, connect, changePassword }) => {
    const connection = connect();
    const before = new RecordedStream(connection, produceMethod, basic("alice"));
    await world.runFor(500);
    changePassword("alice");
    const after = new RecordedStream(connection, produceMethod, basic("alice"));
    await world.runFor(500);
    expect(before.status).toEqual({ ...unauthenticated, message: "the user's password has changed" });
    expect(after.status).toEqual({ ...unauthenticated, message: "wrong user name or password" });
  }));

test("one connection carries calls with many tokens, and loses no stream to them", () =>
  onSecureStage(async ({ world, api, connect, server }) => {
    api.admin.listTopics = async () => ({ topics: [], more: false });
    const connection = connect();
    let expiresMs = server.ports.clock.wallMs() + 600_000;
    const open = (method: string) => new RecordedStream(connection, method, `Bearer alice:${expiresMs++}`);
    const lasting = open(produceMethod);
    for (let wave = 0; wave < 2; wave += 1) {
      const calls = Array.from({ length: 90 }, () => open(adminOperations.listTopics.path));
      await world.runFor(500);
      for (const call of calls) {
        call.write(adminOperations.listTopics.encodeRequest(["", 1]));
        call.stream.end();
      }
      await world.runFor(500);
      expect(calls.map(({ status }) => status?.status)).toEqual(new Array(90).fill("OK"));
    }
    expect(lasting.status).toBeUndefined();
  }));

test("requests sent while the header is verified run in order, and only if it is valid", () =>
  onSecureStage(async ({ world, api, connect }) => {
    api.onProduce = (call) => call.resolve([stored(0)]);
    const streams = [basic("alice"), basic("alice", "wrong")].map(
      (header) => new RecordedStream(connect(), produceMethod, header),
    );
    for (const stream of streams) {
      for (const size of [1, 2, 3]) stream.write(produceRequest(size, size));
      stream.stream.end();
    }
    await world.runFor(1_000);
    expect(api.produceCalls.map(({ request }) => request.entries[0]!.batch.length)).toEqual([1, 2, 3]);
    expect(streams.map(({ status }) => status?.status)).toEqual(["OK", "UNAUTHENTICATED"]);
  }));

test("the token of a login opens streams on other connections until it expires", () =>
  onSecureStage(async ({ world, connect }) => {
    const login = new RecordedStream(connect(), Login.path);
    login.write(loginRequest("PLAIN", "\0alice\0secret"));
    login.stream.end();
    await world.runUntil(() => login.status !== undefined);
    const { sessionToken, tokenLifetimeMs } = Login.response.decode(login.messages[0]!);
    expect([login.status?.status, tokenLifetimeMs]).toEqual(["OK", sessionTokenMs]);
    const early = new RecordedStream(connect(), produceMethod, `Bearer ${sessionToken}`);
    await world.runFor(1_000);
    expect(early.status).toBeUndefined();
    await world.runFor(sessionTokenMs);
    const late = new RecordedStream(connect(), produceMethod, `Bearer ${sessionToken}`);
    await world.runFor(1_000);
    expect(late.status).toMatchObject(unauthenticated);
  }));

test.each([
  ["a wrong password", [loginRequest("PLAIN", "\0alice\0wrong")], "SASL_AUTHENTICATION_FAILED"],
  ["an unknown mechanism", [loginRequest("GSSAPI", "")], "UNSUPPORTED_SASL_MECHANISM"],
  ["an oversized message", [loginRequest("PLAIN", "x".repeat(loginMessageBytesMax + 1_000))], "INVALID_REQUEST"],
  ["an undecodable message", [Uint8Array.of(255, 255)], "INVALID_REQUEST"],
  ["a message out of turn", [loginRequest("PLAIN", "\0alice\0wrong"), loginRequest("", "")], "ILLEGAL_SASL_STATE"],
  ["no message before the deadline", [], "REQUEST_TIMED_OUT"],
])("a login with %s fails", (_, messages, error) =>
  onSecureStage(async ({ world, connect }) => {
    const connection = connect();
    new RecordedStream(connection, produceMethod, basic("bob"));
    const login = new RecordedStream(connection, Login.path);
    for (const message of messages) login.write(message);
    await world.runFor(loginMsMax + 1_000);
    expect([login.status?.error, login.messages]).toEqual([error, []]);
  }),
);

test("logins may fill a connection, as behind a pooling proxy, and leave the other limits to users", () =>
  onSecureStage(
    async ({ world, connect, connectAs }) => {
      const flood = [connect(), connect()].flatMap((connection) =>
        Array.from(
          { length: 100 },
          (_, at) => new RecordedStream(connection, at % 2 === 0 ? Login.path : healthMethods.Watch.path),
        ),
      );
      await world.runFor(100);
      const producer = new RecordedStream(connectAs("alice"), produceMethod);
      await world.runFor(1_000);
      expect(flood.filter(({ status }) => status === undefined)).toHaveLength(200);
      expect(producer.status).toBeUndefined();
    },
    { connectionsMax: 1, streamsMax: 1 },
  ));

test("removing a user ends its streams, after the acks of what was accepted", () =>
  onSecureStage(async ({ world, api, connect, removeUser }) => {
    const page = Promise.withResolvers<{ topics: []; more: false }>();
    api.admin.listTopics = () => page.promise;
    const connection = connect();
    const open = (method: string, user = "alice") => new RecordedStream(connection, method, basic(user));
    const [producer, running, other] = [
      open(produceMethod),
      open(adminOperations.listTopics.path),
      open(produceMethod, "bob"),
    ];
    const idle = [open(fetchMethod), open(groupMethods.Heartbeat.path), open(adminOperations.listTopics.path)];
    idle[0]!.write(fetchRequest(1));
    producer.write(produceRequest(1));
    running.write(adminOperations.listTopics.encodeRequest(["", 1]));
    running.stream.end();
    await world.runFor(500);
    removeUser("alice");
    producer.write(produceRequest(2));
    await world.runFor(50);
    for (const { status } of idle) expect(status).toEqual({ ...unauthenticated, message: "the user was removed" });
    expect([producer.status, api.produceCalls.length]).toEqual([undefined, 1]);
    api.produceCalls[0]!.resolve([stored(7)]);
    page.resolve({ topics: [], more: false });
    await world.runFor(50);
    expect(decodeProduceResponse(producer.messages[0]!).answers).toEqual([{ correlation: 1, results: [stored(7)] }]);
    expect([producer.status?.status, running.status?.status, other.status]).toEqual([
      "UNAUTHENTICATED",
      "OK",
      undefined,
    ]);
  }));

test("a produce stream that ran a request without acks responds before its session ends it", () =>
  onSecureStage(async ({ world, api, connect, server, setQuota }) => {
    api.onProduce = (call) => call.resolve([]);
    setQuota("alice", { producer_byte_rate: 1_000 });
    const producer = new RecordedStream(
      connect(),
      produceMethod,
      `Bearer alice:${server.ports.clock.wallMs() + 2_000}`,
    );
    producer.write(produceRequest(1, 100_000, { acks: "ACKS_NONE" }));
    await world.runFor(4_000);
    expect(producer.messages.map(decodeProduceResponse)).toEqual([{ answers: [], creditBytes: 0 }]);
    expect(producer.status).toEqual({ ...unauthenticated, message: "the login has expired" });
  }));
