// Logins, sessions and the limits on connections that have not logged in.

import { ClusterError } from "@varve/model";
import {
  addressFailures,
  auditEventsMax,
  loginMsMax,
  sessionTokenMs,
  unauthenticatedConnectionsMax,
  userFailures,
} from "@varve/security";
import { expect, test } from "vitest";
import { acl, Rig, utf8 } from "./rig.ts";

const orders = { type: "topic", name: "orders" } as const;
const plain = (username: string, password: string) => ({ mechanism: "PLAIN", username, password }) as const;
const basic = (text: string) => `Basic ${btoa(text)}`;
const codeOf = (login: Promise<unknown>) =>
  login.then(
    () => "ok",
    (error: ClusterError) => error.code,
  );

/** Accepts "user@expiry". */
const verifyToken = async (token: string) => {
  const [user, expiry] = token.split("@");
  if (expiry === undefined) throw new ClusterError("SASL_AUTHENTICATION_FAILED", "the token is not valid");
  return { user: user!, expiresMs: Number(expiry) };
};

test.each(["SCRAM-SHA-256", "SCRAM-SHA-512", "PLAIN"] as const)(
  "%s accepts the password and treats an unknown user like a wrong one",
  async (mechanism) => {
    using rig = new Rig();
    await rig.addUser("a,b=ü", "pässword");
    expect((await rig.login({ mechanism, username: "a,b=ü", password: "pässword" })).user).toBe("a,b=ü");
    for (const username of ["a,b=ü", "nobody"]) {
      const startMs = rig.world.nowMs;
      await expect(rig.login({ mechanism, username, password: "guess" })).rejects.toThrow(
        "wrong user name or password",
      );
      expect(rig.world.nowMs - startMs).toBeGreaterThanOrEqual(100);
    }
    expect(rig.audit.map(({ event }) => event)).toEqual(["login", "login-failed", "login-failed"]);
    expect(JSON.stringify(rig.audit)).not.toMatch(/pässword|guess/);
  },
);

test("an unknown user gets the same salt each time", async () => {
  using rig = new Rig();
  const saltOf = async (user: string) => {
    const { response } = await rig
      .connect()
      .login("SCRAM-SHA-256")
      .step(utf8(`n,,n=${user},r=x`));
    return /s=([^,]+)/.exec(new TextDecoder().decode(response))![1];
  };
  expect(await saltOf("nobody")).toBe(await saltOf("nobody"));
  expect(await saltOf("nobody")).not.toBe(await saltOf("other"));
});

test("passwords and tokens are not accepted without TLS", async () => {
  using rig = new Rig({}, verifyToken);
  await rig.addUser("alice", "secret");
  const gate = rig.connect({ isTls: false });
  expect(gate.mechanisms).toEqual(["SCRAM-SHA-256", "SCRAM-SHA-512"]);
  for (const mechanism of ["PLAIN", "OAUTHBEARER"]) expect(() => gate.login(mechanism)).toThrow("needs TLS");
  await expect(gate.headerSession(basic("alice:secret"))).rejects.toThrow("needs TLS");
  expect(() => gate.implicitSession()).toThrow("needs a login");
});

test.each(["\0alice", "\0alice\0secret\0", "admin\0alice\0secret", "\0alice\0", "x".repeat(40_000)])(
  "PLAIN rejects a malformed message (%#)",
  async (message) => {
    using rig = new Rig();
    await rig.addUser("alice", "secret");
    expect(await codeOf(rig.world.run(rig.connect().login("PLAIN").step(utf8(message))))).toBe(
      "SASL_AUTHENTICATION_FAILED",
    );
  },
);

test("a finished or failed exchange takes no further message", async () => {
  using rig = new Rig();
  await rig.addUser("alice", "secret");
  for (const password of ["secret", "guess"]) {
    const login = rig.connect().login("PLAIN");
    await codeOf(rig.world.run(login.step(utf8(`\0alice\0${password}`))));
    expect(await codeOf(rig.world.run(login.step(utf8("\0alice\0secret"))))).toBe("ILLEGAL_SASL_STATE");
  }
});

test("parallel guesses are throttled, and other users and addresses are not", async () => {
  using rig = new Rig();
  await rig.addUser("alice", "secret");
  await rig.addUser("bob", "secret");
  const attempt = (user: string, password: string, host?: string) =>
    codeOf(
      rig
        .connect({ host })
        .login("PLAIN")
        .step(utf8(`\0${user}\0${password}`)),
    );
  const guesses = Array.from({ length: 30 }, (_, at) => attempt("alice", `guess ${at}`));
  const others = [attempt("alice", "secret"), attempt("bob", "secret"), attempt("alice", "secret", "10.0.0.2")];
  const checked = (await rig.world.run(Promise.all(guesses))).filter((code) => code === "SASL_AUTHENTICATION_FAILED");
  expect(checked).toHaveLength(userFailures.burst);
  expect(await rig.world.run(Promise.all(others))).toEqual(["THROTTLING_QUOTA_EXCEEDED", "ok", "ok"]);
  await rig.world.runFor(1_000);
  expect(await codeOf(rig.login(plain("alice", "secret")))).toBe("ok");
});

test("an address that tries many names is throttled", async () => {
  using rig = new Rig({}, verifyToken);
  const codes = [];
  for (let at = 0; at <= addressFailures.burst; at++) {
    codes.push(codeOf(Promise.resolve(rig.connect().headerSession(`Bearer bad-${at}`))));
    await new Promise(setImmediate);
  }
  expect((await rig.world.run(Promise.all(codes))).slice(-2)).toEqual([
    "SASL_AUTHENTICATION_FAILED",
    "THROTTLING_QUOTA_EXCEEDED",
  ]);
});

test("removing a user ends their sessions and tokens, even if the name is reused at once", async () => {
  using rig = new Rig();
  await rig.addUser("alice", "secret", "first");
  rig.changeAcls([acl("alice", "read", "orders")]);
  const gate = rig.connect();
  const session = await rig.world.run(Promise.resolve(gate.headerSession(basic("alice:secret"))));
  await rig.addUser("alice", "other", "second");
  expect(session.ended.reason.message).toBe("the user was removed");
  expect(session.permissions.allows("read", orders)).toBe(false);
  expect(() => rig.connect().headerSession(`Bearer ${session.token()}`)).toThrow("removed");
  await expect(rig.world.run(Promise.resolve(gate.headerSession(basic("alice:secret"))))).rejects.toThrow(
    "wrong user name or password",
  );
});

test("a removed super user loses every right", async () => {
  using rig = new Rig();
  await rig.addUser("admin", "secret");
  const { permissions } = await rig.login(plain("admin", "secret"));
  expect(permissions.allows("delete", orders)).toBe(true);
  rig.removeUser("admin");
  expect(permissions.allows("delete", orders)).toBe(false);
});

test("a session token works on another connection until it expires, and only on its broker", async () => {
  using rig = new Rig();
  await rig.addUser("alice", "secret");
  const token = (await rig.login(plain("alice", "secret"))).token();
  expect(rig.connect().headerSession(`Bearer ${token}`)).toMatchObject({ user: "alice" });
  const [, payload, signature] = token.split(".");
  const forged = `varve.${btoa(atob(payload!).replace("alice", "admin"))}.${signature}`;
  for (const bad of [forged, "varve.", `varve.${payload}.`])
    expect(() => rig.connect().headerSession(`Bearer ${bad}`)).toThrow("log in again");
  await rig.world.runFor(sessionTokenMs);
  expect(() => rig.connect().headerSession(`Bearer ${token}`)).toThrow("log in again");
});

test("a session ends when its JWT expires, and its connection then has a deadline again", async () => {
  using rig = new Rig({}, verifyToken);
  const session = await rig.login({ mechanism: "OAUTHBEARER", token: `alice@${rig.ports.clock.wallMs() + 60_000}` });
  await rig.world.runFor(59_000);
  expect(session.ended.aborted).toBe(false);
  await rig.world.runFor(2_000);
  expect(session.ended.reason.message).toBe("the login has expired");
  await rig.world.runFor(loginMsMax + 1_000);
  expect(rig.drops).toEqual([expect.stringContaining("no login")]);
});

test("a token with its own verifier needs TLS but no JWKS, names its person, and expires", async () => {
  using rig = new Rig();
  const verify = async () => ({ user: "operator", person: "ada", expiresMs: rig.ports.clock.wallMs() + 60_000 });
  const logIn = (isTls: boolean) => rig.world.run(rig.connect({ isTls }).tokenSession("code", verify));
  await expect(logIn(false)).rejects.toThrow("needs TLS");
  const session = await logIn(true);
  expect(rig.connect().headerSession(`Bearer ${session.token()}`)).toMatchObject({ user: "operator", person: "ada" });
  await rig.world.runFor(61_000);
  expect(session.ended.reason.message).toBe("the login has expired");
});

test.each(["*", "ANONYMOUS", "", "a\nb"])("neither a token nor a certificate can name the user %j", async (user) => {
  using rig = new Rig({}, async () => ({ user, expiresMs: Number.MAX_SAFE_INTEGER }));
  await expect(rig.login({ mechanism: "OAUTHBEARER", token: "token" })).rejects.toThrow("not acceptable");
  expect(() => rig.session(user)).toThrow("not acceptable");
});

test("a connection is dropped when its certificate expires", async () => {
  using rig = new Rig();
  const session = rig.connect({ certificate: rig.certificate("alice", 30_000) }).implicitSession();
  await rig.world.runFor(29_000);
  expect(rig.drops).toEqual([]);
  await rig.world.runFor(2_000);
  expect([session.ended.aborted, rig.drops]).toEqual([true, ["the client certificate has expired"]]);
});

test("a flood of silent connections evicts its own oldest, and a prompt client still logs in", async () => {
  using rig = new Rig();
  await rig.addUser("alice", "secret");
  for (let at = 0; at < unauthenticatedConnectionsMax + 50; at++) rig.connect();
  const session = await rig.login(plain("alice", "secret"));
  expect(rig.drops).toHaveLength(51);
  await rig.world.runFor(loginMsMax + 1_000);
  expect([rig.drops.length, session.ended.aborted]).toEqual([unauthenticatedConnectionsMax + 50, false]);
  expect(rig.ports.metrics.value("varve_unauthenticated_connections")).toBe(0);
});

test("permissive mode serves anonymous clients and audits what it would deny, but checks passwords", async () => {
  using rig = new Rig({ "access.control": "permissive" });
  const { permissions } = rig.connect({ isTls: false }).implicitSession();
  expect(permissions.check("write", orders)).toBeUndefined();
  expect(rig.audit.at(-1)).toMatchObject({ event: "denied", user: "ANONYMOUS", resource: "orders", enforced: false });
  await expect(rig.login(plain("alice", "guess"))).rejects.toThrow("wrong user name or password");
  await rig.world.runFor(2 * loginMsMax);
  expect(rig.drops).toEqual([]);
});

test("with access control off, nothing is audited and a login is rejected with advice", () => {
  using rig = new Rig({ "access.control": "off" });
  expect(rig.session("alice").user).toBe("ANONYMOUS");
  expect(() => rig.connect().login("SCRAM-SHA-256")).toThrow("connect without credentials");
  expect(rig.audit).toEqual([]);
});

test("stale tokens do not block the passwords of their address, nor does a provider's outage count", async () => {
  using rig = new Rig({}, async (token) => {
    throw new ClusterError(token === "outage" ? "BROKER_NOT_AVAILABLE" : "SASL_AUTHENTICATION_FAILED", "no");
  });
  await rig.addUser("alice", "secret");
  const tryToken = async (token: string) => {
    const code = codeOf(Promise.resolve(rig.connect().headerSession(`Bearer ${token}`)));
    await new Promise(setImmediate);
    return { code };
  };
  const outages = [];
  for (let at = 0; at < 2 * userFailures.burst; at++) outages.push((await tryToken("outage")).code);
  for (let at = 0; at < 2 * addressFailures.burst; at++) await tryToken(`stale-${at}`);
  expect(await codeOf(rig.login(plain("alice", "secret")))).toBe("ok");
  expect(new Set(await rig.world.run(Promise.all(outages)))).toEqual(new Set(["BROKER_NOT_AVAILABLE"]));
});

test("a flood of failures from one address does not hide another's in the audit log", async () => {
  using rig = new Rig();
  for (let at = 0; at < 2_000; at++) {
    expect(() => rig.connect({ host: "10.0.0.9" }).login(`mechanism-${at}`)).toThrow("not enabled");
    if (at < 300)
      void codeOf(
        rig
          .connect({ host: "10.0.0.9" })
          .login("SCRAM-SHA-256")
          .step(utf8(`n,a=x,n=user-${at},r=x`)),
      );
  }
  await codeOf(rig.login(plain("admin", "guess")));
  expect(rig.audit.at(-1)).toMatchObject({ event: "login-failed", user: "admin", host: "10.0.0.1" });
  expect(rig.audit).toHaveLength(auditEventsMax + 1);
});
