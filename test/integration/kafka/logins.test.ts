// SASL logins, and the limits on connections that have not logged in, on the simulated network.

import { blockingHashing } from "@varve/runtime/node";
import { loginMsMax, saslClient, unauthenticatedBytesMax } from "@varve/security";
import { encodeRequest, handlers, kafkaLimits, schemas } from "@varve/transport-kafka";
import { expect, test } from "vitest";
import { codeOf, login } from "./sasl-login.ts";
import { plain, scram, simulate, write } from "./simulated-listener.ts";

const { ApiVersions, Metadata, SaslAuthenticate, SaslHandshake } = schemas;
const encode = (api, version: number, request = {}) =>
  encodeRequest(api, { version, correlationId: 0, clientId: "raw" }, request);
const sizeOf = (size: number) => Buffer.from(size.toString(16).padStart(8, "0"), "hex");
const certificateOf = (commonName: string, expiresMs = Number.MAX_SAFE_INTEGER) => ({
  commonName,
  uris: [],
  expiresMs,
});

test.each([0, 1, 2])("SaslAuthenticate v%i logs in with SCRAM, PLAIN and OAUTHBEARER", (version) =>
  simulate(async ({ connect, bearer }) => {
    for (const credentials of [scram("alice"), plain("alice"), bearer("carol", 60_000)]) {
      const client = await connect();
      expect((await client.call(ApiVersions, 3, {})).apiKeys).toContainEqual({
        apiKey: 17,
        minVersion: 0,
        maxVersion: 1,
      });
      expect((await login(client, credentials, version)).code).toBe("NONE");
      expect(await write(client, 200_000)).toBe("NONE");
    }
  }),
);

test("after SaslHandshake v0 the messages have no header, and a failure only closes", () =>
  simulate(async ({ connectRaw, expectClosed }) => {
    const [good, bad] = [await connectRaw(), await connectRaw()];
    good.send(...encode(SaslHandshake, 0, { mechanism: "SCRAM-SHA-256" }));
    await good.receive();
    const exchange = saslClient(blockingHashing, scram("alice"), "nonce");
    for (let next = await exchange.next(); !next.done; next = await exchange.next((await good.receive())!)) {
      good.send(sizeOf(next.value.length), next.value);
    }
    good.send(...encode(schemas.Fetch, 12));
    expect([await good.receive(), good.isOpen]).toEqual([expect.any(Uint8Array), true]);

    bad.send(...encode(SaslHandshake, 0, { mechanism: "PLAIN" }), sizeOf(6), Buffer.from("\0bob\0x"));
    await bad.receive();
    expect(await bad.receive()).toBeUndefined();
    await expectClosed(bad, "password");
  }));

test("only ApiVersions and the SASL requests are served before a login", () =>
  simulate(async ({ connect, closeLines }) => {
    const served = [];
    for (const { schema, versions = schema.versions } of handlers.values()) {
      const client = await connect();
      await client.call(schema, versions.max, {}).then(
        () => served.push(schema.name),
        () => {},
      );
    }
    expect(served.sort()).toEqual(["ApiVersions", "SaslAuthenticate", "SaslHandshake"]);
    expect(closeLines()).toContainEqual(
      expect.objectContaining({ cause: expect.stringMatching(/needs a login: SCRAM.*security.protocol/) }),
    );
  }));

test("one listener serves certificates, logins and, if permissive, anonymous clients", () =>
  simulate(
    async ({ connect, security, expectClosed }) => {
      for (const user of ["ANONYMOUS", "carol"]) {
        security.certificate = user === "carol" ? certificateOf(user) : undefined;
        const client = await connect();
        expect(await write(client, 200_000)).toBe("NONE");
        expect((await login(client, plain("alice"))).code).toBe("ILLEGAL_SASL_STATE");
        await expectClosed(client, `already acts as User:${user}`);
        expect(await write(await connect(plain("alice")))).toBe("NONE");
      }
      const client = await connect();
      expect((await login(client, plain("alice", "wrong"))).code).toBe("SASL_AUTHENTICATION_FAILED");
      await expectClosed(client, "password");
    },
    { mode: "permissive" },
  ));

test.each([
  ["GSSAPI", "enforce", "is not enabled", ["SCRAM-SHA-256", "SCRAM-SHA-512"]],
  ["PLAIN", "enforce", "needs TLS", ["SCRAM-SHA-256", "SCRAM-SHA-512"]],
  ["SCRAM-SHA-256", "off", "access.control=off", []],
])("%s without TLS is rejected with access.control=%s", (mechanism, mode, cause, offered) =>
  simulate(
    async ({ connect, security, expectClosed }) => {
      security.isTls = false;
      const client = await connect();
      const response = await client.call(SaslHandshake, 1, { mechanism });
      expect([codeOf(response), response.mechanisms]).toEqual(["UNSUPPORTED_SASL_MECHANISM", offered]);
      await expectClosed(client, cause);
    },
    { mode },
  ),
);

test.each([
  ["authenticate", "must follow SaslHandshake"],
  ["handshake handshake", "repeated SaslHandshake"],
  ["handshake authenticate authenticate", "must follow SaslHandshake"],
  ["handshake authenticate handshake", "already acts as User:alice"],
])("the order %s is illegal", (order, cause) =>
  simulate(async ({ connect, expectClosed }) => {
    const client = await connect();
    const request = { mechanism: "PLAIN", authBytes: Buffer.from("\0alice\0secret") };
    const calls = order
      .split(" ")
      .map((step) => client.call(step === "handshake" ? SaslHandshake : SaslAuthenticate, 1, request));
    expect((await Promise.all(calls)).map(codeOf)).toEqual([
      ...Array(calls.length - 1).fill("NONE"),
      "ILLEGAL_SASL_STATE",
    ]);
    await expectClosed(client, cause);
  }),
);

test("a client with a certificate cannot abandon a login that it has started", () =>
  simulate(async ({ connect, security, expectClosed }) => {
    security.certificate = certificateOf("carol");
    for (const bytes of [10, 200_000]) {
      const client = await connect();
      await client.call(SaslHandshake, 1, { mechanism: "PLAIN" });
      await expect(write(client, bytes)).rejects.toThrow("closed");
      await expectClosed(client, "in the middle of its login");
    }
  }));

test.each([
  ["PLAIN", ["\0alice\0wrong"], "password"],
  ["PLAIN", ["\0alice\0secret\0"], "needs a user name and a password"],
  ["PLAIN", ["bob\0alice\0secret"], "cannot act as another"],
  ["PLAIN", ["\0alice\0\xff"], "not valid UTF-8"],
  ["SCRAM-SHA-256", [""], "malformed"],
  ["SCRAM-SHA-256", ["p=tls-unique,,n=alice,r=abc"], "channel binding"],
  ["SCRAM-SHA-256", ["n,,n=a=b,r=abc"], "unescaped ="],
  ["SCRAM-SHA-256", ["n,,n=a,b,r=abc"], "malformed"],
  ["SCRAM-SHA-256", ["n,,n=alice,r=abc", "c=biws,r=abc,p=AAAA"], "does not match"],
  ["SCRAM-SHA-256", ["n,,n=alice,r=abc", "n,,n=alice,r=abc"], "malformed"],
  ["OAUTHBEARER", ["n,,\x01auth=Bearer forged\x01\x01"], "not valid"],
  ["OAUTHBEARER", ["n,,\x01auth=Bearer carol:1\x01\x01"], "expired"],
  ["OAUTHBEARER", ["x".repeat(40_000)], "the limit is"],
])("bad %s input %# gets an error and a close, and the request behind it does not run", (mechanism, messages, cause) =>
  simulate(async ({ connect, expectClosed, broker, closeLines }) => {
    const client = await connect();
    await client.call(SaslHandshake, 1, { mechanism });
    const calls = messages.map((message) =>
      client.call(SaslAuthenticate, 2, { authBytes: Buffer.from(message, "latin1") }),
    );
    await expect(write(client)).rejects.toThrow("closed");
    const response = await calls.at(-1)!;
    expect([codeOf(response), response.errorMessage]).toEqual([
      "SASL_AUTHENTICATION_FAILED",
      expect.stringContaining(cause),
    ]);
    await expectClosed(client, cause);
    expect(broker.writes).toEqual([]);
    expect(JSON.stringify(closeLines())).not.toMatch(/secret|forged/);
  }),
);

test("re-authentication extends a session, which otherwise ends with its token", () =>
  simulate(async ({ connect, bearer, pass, expectClosed }) => {
    const client = await connect();
    expect((await login(client, bearer("carol", 10_000))).sessionLifetimeMs).toBeCloseTo(10_000, -2);
    await pass(9000);
    expect((await login(client, bearer("carol", 20_000))).sessionLifetimeMs).toBeCloseTo(20_000, -2);
    await pass(19_000);
    expect(await write(client)).toBe("NONE");
    await pass(1500);
    await expect(write(client)).rejects.toThrow("closed");
    await expectClosed(client, "the login has expired");
    expect((await login(await connect(), scram("alice"))).sessionLifetimeMs).toBe(0);
  }));

test("an idle connection outlives its token, logs in again and keeps its share session", () =>
  simulate(async ({ connect, bearer, pass, broker }) => {
    const client = await connect(bearer("carol", 30_000));
    const shareFetch = async (shareSessionEpoch: number) =>
      codeOf(await client.call(schemas.ShareFetch, 1, { groupId: "mail", memberId: "m", shareSessionEpoch }));
    expect(await shareFetch(0)).toBe("NONE");
    await pass(180_000);
    expect((await login(client, bearer("carol", 30_000))).code).toBe("NONE");
    await pass(5000);
    expect([await shareFetch(1), broker.releasedMembers]).toEqual(["NONE", []]);
  }));

test("an expired connection can only log in, and is closed once it has been idle too long", () =>
  simulate(async ({ connect, bearer, pass, expectClosed, broker }) => {
    const token = bearer("carol", 10_000);
    const [small, large, probing, stale, idle] = await Promise.all(Array.from({ length: 5 }, () => connect(token)));
    await pass(60_000);
    for (const request of [() => write(small), () => write(large, 200_000), () => probing.call(ApiVersions, 3, {})]) {
      await expect(request()).rejects.toThrow("closed");
    }
    await expectClosed(probing, "the login has expired");
    expect([(await login(stale, token)).code, broker.writes, idle.isOpen]).toEqual([
      "SASL_AUTHENTICATION_FAILED",
      [],
      true,
    ]);
    await pass(600_000);
    expect(idle.isOpen).toBe(false);
  }));

test("re-authentication must keep the user and the mechanism", () =>
  simulate(async ({ connect, bearer, expectClosed }) => {
    for (const [credentials, code, cause] of [
      [bearer("bob", 60_000), "SASL_AUTHENTICATION_FAILED", "must keep the user User:alice"],
      [plain("alice"), "ILLEGAL_SASL_STATE", "the mechanism OAUTHBEARER"],
    ] as const) {
      const client = await connect(bearer("alice", 60_000));
      expect((await login(client, credentials)).code).toBe(code);
      await expectClosed(client, cause);
    }
  }));

test("removing a user closes their connection after the responses in flight", () =>
  simulate(async ({ connect, broker, update, pass, expectClosed }) => {
    const client = await connect(scram("alice"));
    broker.ackDelayMs = 5000;
    const acked = write(client);
    await pass(1000);
    update({ users: new Map() });
    await expect(write(client)).rejects.toThrow("closed");
    expect([await acked, broker.writes.length]).toEqual(["NONE", 1]);
    await expectClosed(client, "the user was removed");
  }));

test("before a login, frames and buffered bytes are bounded and take no pool memory", () =>
  simulate(async ({ connectRaw, pool, pass, expectClosed }) => {
    const [partial, oversized, pipelining] = [await connectRaw(), await connectRaw(), await connectRaw()];
    partial.send(sizeOf(unauthenticatedBytesMax), new Uint8Array(unauthenticatedBytesMax - 1));
    oversized.send(sizeOf(unauthenticatedBytesMax + 1));
    await expectClosed(oversized, `10 to ${unauthenticatedBytesMax} before a login`);
    const slowToFail = Buffer.concat(
      encode(SaslAuthenticate, 1, { authBytes: new Uint8Array(unauthenticatedBytesMax - 20) }),
    );
    pipelining.send(
      ...encode(SaslHandshake, 1, { mechanism: "PLAIN" }),
      slowToFail,
      new Uint8Array(unauthenticatedBytesMax),
    );
    await expectClosed(pipelining, "ahead of its login");
    expect([partial.isOpen, pool.heldBytes]).toEqual([true, 0]);
    await pass(loginMsMax);
    await expectClosed(partial, "no login within");
  }));

test("connections that have not logged in use up neither the connection limit nor the log", () =>
  simulate(
    async ({ connect, pass, closeLines, expectClosed }) => {
      const strangers = await Promise.all(Array.from({ length: 50 }, () => connect()));
      const [first, second] = [await connect(scram("alice")), await connect(scram("bob"))];
      expect((await login(strangers.pop()!, plain("bob"))).code).toBe("THROTTLING_QUOTA_EXCEEDED");
      for (const stranger of strangers) stranger.send(Metadata, 1, {});
      await pass(1000);
      expect(closeLines()).toHaveLength(1 + kafkaLimits.unauthenticatedLogLinesPerMinute);
      first.send(Metadata, 99, {});
      await expectClosed(first, "version 99");
      expect(closeLines().at(-1).omittedLines).toBe(strangers.length - kafkaLimits.unauthenticatedLogLinesPerMinute);
      expect([await write(second), await write(await connect(scram("alice")))]).toEqual(["NONE", "NONE"]);
    },
    { limits: { connectionsMax: 2 } },
  ));
