// When a mirror asks its token endpoint, and what it tells of a failure.

import { parseMirrorConfig } from "@varve/model";
import { oauthCredentials, tokenEndpointCases } from "@varve/runtime/contract";
import { expect, onTestFinished, test, vi } from "vitest";
import { OAuthTokens } from "../src/sources/oauth-tokens.ts";

const settings = {
  from: "kafka://kafka:9092",
  tls: "true",
  "sasl.mechanism": "OAUTHBEARER",
  "oauth.token.url": "https://login.test/token",
  "oauth.client.id": "mirror",
  "oauth.client.secret": "top:secret",
};
const configOf = (changes = {}) => parseMirrorConfig("m", Object.entries({ ...settings, ...changes }), "given");

/** `respond` returns a status, a body and perhaps a wait to ask for, or undefined to stall. */
function endpoint(respond, changes = {}) {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const clock = {
    monotonicMs: () => Date.now(),
    setTimer(delayMs: number, callback: () => void) {
      const timer = setTimeout(callback, delayMs);
      return { cancel: () => clearTimeout(timer) };
    },
  };
  let count = 0;
  const post = async ({ headers, body: form, onBody, onRetryAfter }) => {
    const response = respond(++count, headers.authorization, new URLSearchParams(Buffer.from(form).toString()));
    const [status, body, retryAfterMs] = response ?? (await new Promise(() => {}));
    onBody(Buffer.from(JSON.stringify(body)));
    if (retryAfterMs !== undefined) onRetryAfter(retryAfterMs);
    return status;
  };
  return new OAuthTokens({ clock, post }, configOf(changes), () => {});
}

test("logins share a token for half its lifetime, and keep it while the endpoint fails", async () => {
  const tokens = endpoint((count) => (count > 2 ? [503, {}] : [200, { access_token: `t${count}`, expires_in: 60 }]));
  expect(await Promise.all([tokens.get(), tokens.get()])).toEqual(["t1", "t1"]);
  vi.advanceTimersByTime(29_000);
  expect(await tokens.get()).toBe("t1");
  vi.advanceTimersByTime(1_000);
  expect(await tokens.get()).toBe("t2");
  vi.advanceTimersByTime(40_000);
  expect(await tokens.get()).toBe("t2");
  vi.advanceTimersByTime(20_000);
  await expect(tokens.get()).rejects.toThrow("status 503");
});

test.each(tokenEndpointCases)("a mirror logs in at a provider that $name", async ({ accepts, rejection }) => {
  const tokens = endpoint(
    (count, ...request) => (accepts(...request) ? [200, { access_token: `${count}` }] : rejection),
    { "oauth.client.id": oauthCredentials.clientId, "oauth.client.secret": oauthCredentials.secret },
  );
  const firstCount = Number(await tokens.get());
  vi.advanceTimersByTime(60_000);
  // The renewal takes one request, by the method that has worked.
  expect(Number(await tokens.get())).toBe(firstCount + 1);
});

test("a request that runs out of time on its second method continues with that one", async () => {
  const tokens = endpoint((count, authorization) => {
    if (authorization !== undefined) return [401, {}];
    return count === 2 ? undefined : [200, { access_token: `${count}` }];
  });
  const failure = tokens.get().catch(({ message }) => message);
  await vi.advanceTimersByTimeAsync(10_000);
  expect(await failure).toContain("cannot be reached");
  expect(await tokens.get()).toBe("3");
});

test.each([
  [[401, { error: "invalid_client", error_description: "top:secret" }], "status 401 (invalid_client)"],
  [[400, { error: "top:secret" }], "status 400;"],
  [[302, {}], "follows no redirect"],
  [[200, { access_token: "top:secret\u0001" }], "without a valid access_token"],
  [undefined, "cannot be reached"],
])("the response %j fails without quoting the secret", async (response, cause) => {
  const failure = endpoint(() => response)
    .get()
    .catch(({ message }) => message);
  await vi.runAllTimersAsync();
  expect(await failure).toContain(cause);
  expect(await failure).not.toContain("top:secret");
});

test.each([
  [{ "oauth.token.url": "http://login.test/token" }, "must be an https:// URL"],
  [{ "oauth.token.url": "https://a:b@login.test/" }, "without a user or password"],
  [{ tls: "false" }, "needs TLS"],
  [{ "oauth.client.secret": "" }, "needs a token endpoint, a client id and a client secret"],
  [{ "sasl.mechanism": "PLAIN" }, "need the OAUTHBEARER mechanism"],
  [{ "oauth.extensions": '{"auth":"x"}' }, "other than auth"],
  [{ "oauth.extensions": '{"pool":"x"}', from: "varve://east:7070" }, "only a Kafka source"],
  [{ "tls.server.name": "kafka:9092" }, "without a port"],
  [{ principals: '{"Group:ops":["User:ada"]}' }, "only when the ACLs"],
  [{ principals: '{"Group:ops":["User:*"]}', acls: "true" }, "one or more users"],
])("the definition %j is rejected", (changes, problem) => {
  expect(() => configOf(changes)).toThrow(problem);
});

test("a provider that needs an audience gets it, and its error says so", async () => {
  const respond = (_count, _authorization, form) =>
    form.get("audience") === "kafka" ? [200, { access_token: "t" }] : [403, { error: "access_denied" }];
  await expect(endpoint(respond).get()).rejects.toThrow("may need an audience (--source-oauth-audience)");
  expect(await endpoint(respond, { "oauth.audience": "kafka" }).get()).toBe("t");
});

test("an endpoint that throttles a mirror gets no request for as long as it asks", async () => {
  const tokens = endpoint((count) => (count === 1 ? [429, {}, 30_000] : [200, { access_token: `t${count}` }]));
  await expect(tokens.get()).rejects.toThrow("status 429");
  vi.advanceTimersByTime(29_000);
  await expect(tokens.get()).rejects.toThrow("status 429");
  vi.advanceTimersByTime(1_000);
  expect(await tokens.get()).toBe("t2");
});
