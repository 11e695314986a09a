// The client's logins: sharing, renewal, replay after a rejected token, and failures.

import { produceMethod, securityMethods } from "@varve/proto";
import type { MessageNetwork } from "@varve/runtime";
import { blockingHashing as hashing } from "@varve/runtime/node";
import { type Credentials, sessionTokenMs } from "@varve/security";
import { expect, test } from "vitest";
import { callerLoginMsMax, grpcCaller, messageBytesMax, secureNetwork } from "../src/index.ts";
import { RecordedStream, stored } from "./rig.ts";
import { changedPassword, onSecureStage, produceRequest, type SecureStage } from "./secure-rig.ts";

const alice: Credentials = { mechanism: "SCRAM-SHA-256", username: "alice", password: "secret" };
const never = new AbortController().signal;

/** @param alter changes the header of each stream but Login, as if the broker had forgotten a token. */
function clientOf(
  stage: SecureStage,
  source: () => Credentials | Promise<Credentials>,
  alter = (header: string) => header,
) {
  const { clock, entropy, network: plain } = stage.client.ports;
  const { address } = stage.listener;
  const counts = { logins: 0, connections: 0 };
  const counting: MessageNetwork = {
    ...plain,
    connect(to, options) {
      const connection = plain.connect(to, options);
      counts.connections += 1;
      return {
        address,
        open: (method, events, header) => connection.open(method, events, header && alter(header)),
        close: () => connection.close(),
      };
    },
  };
  const credentials = () => {
    counts.logins += 1;
    return source();
  };
  const network = secureNetwork(counting, { clock, tls: undefined, login: { clock, entropy, hashing, credentials } });
  const caller = grpcCaller({ network, address, clock });
  stage.api.onProduce = (call) => call.resolve([stored(0)]);
  return {
    counts,
    caller,
    connect: () => network.connect(address, { messageBytesMax }),
    whoAmI: () => stage.world.run(caller.security.describeCaller(never)),
  };
}

test("concurrent calls and later connections share one login, which needs no connection of its own", () =>
  onSecureStage(async (stage) => {
    const { connect, counts, whoAmI, caller } = clientOf(stage, () => alice);
    const concurrent = caller.security.describeCaller(never);
    expect([await whoAmI(), await stage.world.run(concurrent)]).toMatchObject([{ user: "alice" }, { user: "alice" }]);
    const producer = new RecordedStream(connect(), produceMethod);
    producer.write(produceRequest(1));
    await stage.world.runUntil(() => producer.messages.length === 1);
    expect(counts).toEqual({ logins: 1, connections: 2 });
  }));

test("a token is renewed before it expires, and outlasts a failed renewal", () =>
  onSecureStage(async (stage) => {
    const cause = new Error("the identity provider is down");
    const { counts, whoAmI } = clientOf(stage, () => (counts.logins > 2 ? Promise.reject(cause) : alice));
    for (const logins of [1, 2, 3]) {
      await whoAmI();
      await whoAmI();
      expect(counts.logins).toBe(logins);
      await stage.world.runFor(0.9 * sessionTokenMs);
    }
    await expect(whoAmI()).rejects.toMatchObject({
      code: "SASL_AUTHENTICATION_FAILED",
      cause,
      message: expect.stringContaining(cause.message),
    });
  }));

test.each<[string, () => Credentials | Promise<Credentials>, string]>([
  ["the broker cannot load the signing keys", () => ({ mechanism: "OAUTHBEARER", token: "outage" }), "no signing keys"],
  ["the token function hangs", () => new Promise(() => {}), "did not return"],
])("an unexpired session stays in use while %s", (_, renew, cause) =>
  onSecureStage(async (stage) => {
    const { counts, whoAmI } = clientOf(stage, () => (counts.logins > 1 ? renew() : alice));
    await whoAmI();
    await stage.world.runFor(0.9 * sessionTokenMs);
    expect([await whoAmI(), await whoAmI(), counts.logins]).toMatchObject([{ user: "alice" }, { user: "alice" }, 2]);
    await stage.world.runFor(0.1 * sessionTokenMs);
    await expect(whoAmI()).rejects.toThrow(cause);
  }),
);

test("a stream whose token is rejected is replayed after a new login", () =>
  onSecureStage(async (stage) => {
    const { connect, counts } = clientOf(
      stage,
      () => alice,
      (header) => (counts.logins === 1 ? `${header}x` : header),
    );
    const producer = new RecordedStream(connect(), produceMethod);
    for (const size of [1, 2]) producer.write(produceRequest(size, size));
    producer.stream.end();
    await stage.world.runUntil(() => producer.status !== undefined);
    expect(stage.api.produceCalls.map(({ request }) => request.entries[0]!.batch.length)).toEqual([1, 2]);
    expect([producer.status?.status, counts.logins]).toEqual(["OK", 2]);
  }));

test("a stream whose session ends after a response is reported as lost, not replayed", () =>
  onSecureStage(async (stage) => {
    const token = `alice:${stage.server.ports.clock.wallMs() + 2_000}`;
    const producer = new RecordedStream(
      clientOf(stage, () => ({ mechanism: "OAUTHBEARER", token })).connect(),
      produceMethod,
    );
    producer.write(produceRequest(1));
    await stage.world.runUntil(() => producer.status !== undefined);
    expect([producer.status, stage.api.produceCalls.length]).toEqual([
      { status: "UNAVAILABLE", message: "the login has expired" },
      1,
    ]);
  }));

test("an open stream has the next token ready when its JWT expires", () =>
  onSecureStage(async (stage) => {
    const { connect, counts } = clientOf(stage, () => ({
      mechanism: "OAUTHBEARER",
      token: `alice:${stage.server.ports.clock.wallMs() + 60_000}`,
    }));
    const first = new RecordedStream(connect(), produceMethod);
    first.write(produceRequest(1));
    await stage.world.runUntil(() => first.status !== undefined);
    expect(counts.logins).toBe(2);
    const second = new RecordedStream(connect(), produceMethod);
    second.write(produceRequest(1));
    await stage.world.runUntil(() => second.messages.length === 1);
    expect(counts.logins).toBe(2);
  }));

test("a wrong password is not sent again for a second", () =>
  onSecureStage(async (stage) => {
    const { counts, whoAmI } = clientOf(stage, () => ({ ...alice, password: "wrong" }));
    for (let call = 0; call < 30; call += 1)
      await expect(whoAmI()).rejects.toMatchObject({ code: "SASL_AUTHENTICATION_FAILED" });
    expect(counts.logins).toBe(1);
  }));

test("a token function that hangs times out, and closing does not wait for it", () =>
  onSecureStage(async (stage) => {
    const { connect, whoAmI } = clientOf(stage, () => new Promise(() => {}));
    await expect(whoAmI()).rejects.toThrow(`the token function did not return within ${callerLoginMsMax} ms`);
    const connection = connect();
    const producer = new RecordedStream(connection, produceMethod);
    await stage.world.run(connection.close());
    await stage.world.runFor(1);
    expect(producer.status?.status).toBe("CANCELLED");
  }));

test("a token from a server that skips the SCRAM proof is not used", () =>
  onSecureStage(async ({ world, server, client }) => {
    const { path, response } = securityMethods.Login;
    const address = "server:9093";
    const options = { address, messageBytesMax, streamsPerConnectionMax: 10, methods: [path], bulkMethods: [] };
    const message = () => response.encode({ sessionToken: "token", tokenLifetimeMs: 60_000 });
    await world.run(
      server.ports.network.listen(options, (stream) => ({
        message: () => void stream.write(message()),
        room() {},
        ended() {},
        closed() {},
      })),
    );
    const { clock, entropy } = client.ports;
    const network = secureNetwork(client.ports.network, {
      clock,
      tls: undefined,
      login: { clock, entropy, hashing, credentials: () => alice },
    });
    await expect(world.run(grpcCaller({ network, address, clock }).admin.describeCluster(never))).rejects.toThrow(
      "invalid SCRAM challenge",
    );
  }));

test("a password change ends a client's streams, and it logs in again once it has the new password", () =>
  onSecureStage(async (stage) => {
    let { password } = alice;
    const { connect, whoAmI } = clientOf(stage, () => ({ ...alice, password }));
    const producer = new RecordedStream(connect(), produceMethod);
    producer.write(produceRequest(1));
    await stage.world.runUntil(() => producer.messages.length === 1);
    stage.changePassword("alice");
    await expect(whoAmI()).rejects.toMatchObject({ code: "SASL_AUTHENTICATION_FAILED" });
    expect(producer.status).toEqual({ status: "UNAVAILABLE", message: "the user's password has changed" });
    password = changedPassword;
    await stage.world.runFor(2_000);
    expect(await whoAmI()).toMatchObject({ user: "alice" });
  }));
