// The S3 store behind proxies that corrupt, limit or impersonate it, and its sources of credentials.
// Every service is a mock on loopback.

import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer as createHttpsServer } from "node:https";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { getCACertificates, setDefaultCACertificates } from "node:tls";
import { defaults, type ServerConfig, serverConfigTable } from "@varve/model";
import { bodyOf, type ObjectStore } from "@varve/runtime";
import { createAuthority, issueCertificate } from "@varve/security/node";
import { describe, expect, onTestFinished, test } from "vitest";
import { openObjectStore } from "../src/node/object-store/open.ts";
import { RangeSocket } from "../src/node/object-store/range-socket.ts";
import { type FakeS3, sendError, startFakeS3 } from "./fake-s3.ts";

const bytes = Buffer.from("0123456789".repeat(25));
const keys = { AWS_ACCESS_KEY_ID: "id", AWS_SECRET_ACCESS_KEY: "hunter2" };
const inParts = { "remote.storage.part.bytes": 100 };
const withKms = { "remote.storage.encryption": "aws:kms", "remote.storage.kms.key.id": "alias/varve" } as const;
const outage = { kind: "unavailable" };

function storeOn(
  { endpoint }: Pick<FakeS3, "endpoint">,
  settings: Partial<ServerConfig> = {},
  environment: Record<string, string> = keys,
): Promise<ObjectStore> {
  const location = { "remote.storage.url": "s3://bucket", "remote.storage.endpoint": endpoint };
  const empty = fileWith("");
  const isolated = { AWS_EC2_METADATA_DISABLED: "true", AWS_SHARED_CREDENTIALS_FILE: empty, AWS_CONFIG_FILE: empty };
  return openObjectStore({ ...defaults(serverConfigTable), ...location, ...settings }, { ...isolated, ...environment });
}

function fileWith(text: string): string {
  const directory = mkdtempSync(join(tmpdir(), "varve-s3-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, "file"), text);
  return join(directory, "file");
}

function signers({ requests }: FakeS3): unknown[] {
  return requests.map(({ headers }) => /Credential=([^/]+)/.exec(headers.authorization ?? "")?.[1]);
}

describe.each([
  ["MD5", {}],
  ["CRC-32", withKms],
])("uploads with %s", (_, settings) => {
  test("the store rejects a corrupted put, and confirms an intact one", async () => {
    await using s3 = await startFakeS3();
    const store = await storeOn(s3, settings);
    s3.proxy = (_request, _response, body) => body.fill(0, 7, 8);
    await expect(store.put("a", bodyOf(bytes))).rejects.toThrow("status 400 BadDigest");
    expect(s3.objects.size).toBe(0);
    s3.proxy = undefined;
    expect(await store.put("a", bodyOf(bytes))).toEqual({ isConfirmed: true });
  });

  test("parts stay below a size limit, and only a failed part is sent again", async () => {
    await using s3 = await startFakeS3();
    const sent: string[] = [];
    s3.proxy = ({ method, url }, response, body) => {
      if (method !== "PUT") return;
      if (body.length > 100) return response.writeHead(413).end("<html>too large</html>");
      const count = sent.push(/partNumber=(\d)/.exec(url!)![1]!);
      if (count === 2) body.fill(0, 7, 8);
      if (count === 4) response.end("<html>maintenance</html>");
      return undefined;
    };
    await expect((await storeOn(s3, settings)).put("a", bodyOf(bytes))).rejects.toThrow("remote.storage.part.bytes");
    const store = await storeOn(s3, { ...settings, ...inParts });
    expect(await store.put("a", bodyOf(bytes))).toEqual({ isConfirmed: true });
    expect(sent).toEqual(["1", "2", "2", "3", "3"]);
    expect(s3.objects.get("a")).toEqual(bytes);
  });
});

test("an ETag that is not the body's checksum confirms nothing", async () => {
  await using s3 = await startFakeS3();
  s3.proxy = (_, response) => response.setHeader("etag", `"${"0".repeat(32)}"`);
  expect(await (await storeOn(s3)).put("a", bodyOf(bytes))).toEqual({ isConfirmed: false });
});

test("a multipart upload whose body fails is aborted", async () => {
  await using s3 = await startFakeS3();
  const aborted = Promise.withResolvers<void>();
  s3.proxy = ({ method }) => method === "DELETE" && aborted.resolve();
  function* chunks(): Generator<Uint8Array> {
    yield bytes;
    throw new Error("bad sector");
  }
  const store = await storeOn(s3, inParts);
  await expect(store.put("a", { length: bytes.length, chunks: chunks() })).rejects.toThrow("bad sector");
  await aborted.promise;
  expect(s3.objects.size).toBe(0);
  expect(s3.uploads.size).toBe(0);
});

test.each([
  [200, { "content-type": "text/html", etag: '"5f3a-1b2"' }, "<html>maintenance</html>"],
  [200, { "content-type": "application/xml" }, "<Error><Code>InternalError</Code></Error>"],
  [200, { "content-type": "application/octet-stream" }, "try again"],
  [206, { "content-type": "text/html", "content-range": "bytes 0-5/6" }, "<html>"],
  [416, { "content-type": "text/html" }, "<html>"],
])("status %i with %j from something else than the store is an outage", async (status, headers, body) => {
  await using s3 = await startFakeS3();
  s3.proxy = (_, response) => response.writeHead(status, headers).end(body);
  const store = await storeOn(s3);
  await expect(store.put("a", bodyOf(bytes))).rejects.toMatchObject(outage);
  await expect(store.get("a", 0, 1_000)).rejects.toMatchObject(outage);
  await expect(store.get("a", 0, 100_000)).rejects.toMatchObject(outage);
  await expect(store.list("")).rejects.toMatchObject(outage);
  await expect(store.delete("a")).rejects.toMatchObject(outage);
});

describe("large ranges", () => {
  const object = randomBytes(300_000);
  const whole = { "content-range": "bytes 0-299999/300000", "content-length": object.length };
  const getsObject = async (store: ObjectStore) => object.equals(await store.get("a", 0, object.length));
  const isDirect = ({ headers }: FakeS3["requests"][number]) => headers["user-agent"] === "varve";

  test("are signed, and share one connection", async () => {
    await using s3 = await startFakeS3();
    s3.objects.set("a", object);
    const store = await storeOn(s3, {}, { ...keys, AWS_SESSION_TOKEN: "token" });
    expect(await getsObject(store)).toBe(true);
    expect(object.subarray(299_000).equals(await store.get("a", 299_000, 50_000))).toBe(true);
    expect(s3.requests.map(isDirect)).toEqual([true, true]);
    expect(new Set(s3.requests.map(({ socket }) => socket)).size).toBe(1);
    expect(s3.requests[0]?.headers).toMatchObject({
      authorization: expect.stringMatching(/Credential=id\/\d+\/us-east-1\/s3\//),
      "x-amz-content-sha256": expect.any(String),
      "x-amz-security-token": "token",
    });
  });

  test("are left to AWS's client after an error or a chunked response", async () => {
    await using s3 = await startFakeS3();
    await expect(getsObject(await storeOn(s3))).rejects.toMatchObject({ kind: "not-found" });
    s3.override = (_, response) => response.writeHead(206, { "content-range": whole["content-range"] }).end(object);
    expect(await getsObject(await storeOn(s3))).toBe(true);
    expect(s3.requests.map(isDirect)).toEqual([true, false, true, false]);
  });

  test("may arrive with their head in pieces", async () => {
    await using s3 = await startFakeS3();
    s3.override = async ({ socket }) => {
      socket.write(`HTTP/1.1 206 OK\r\nContent-Length: 300000\r\nContent-Range: ${whole["content-range"]}\r\n\r`);
      await delay(20);
      socket.end(Buffer.concat([Buffer.from("\n"), object]));
    };
    expect(await getsObject(await storeOn(s3))).toBe(true);
    expect(s3.requests).toHaveLength(1);
  });

  test.each([
    ["another range", { "content-range": "bytes 1-300000/300001" }, object],
    ["a web page", { "content-type": "text/html" }, object],
    ["too long", { "content-range": "bytes 0-999999999/1000000000", "content-length": 1e9 }, object],
    ["truncated", { connection: "close" }, object.subarray(1)],
    ["mostly headers", { padding: "x".repeat(100_000) }, object],
  ])("fail if the response is %s", async (_, headers, body) => {
    await using s3 = await startFakeS3();
    s3.override = (_request, response) => response.writeHead(206, { ...whole, ...headers }).end(body);
    await expect(getsObject(await storeOn(s3))).rejects.toMatchObject(outage);
  });

  test("end on a stall or an abort", async () => {
    await using s3 = await startFakeS3();
    const stop = new AbortController();
    s3.override = () => stop.abort(new Error("stop"));
    await expect((await storeOn(s3)).get("a", 0, 100_000, stop.signal)).rejects.toThrow("stop");
    const stalled = new RangeSocket(new URL(s3.endpoint), 20).get("GET / HTTP/1.1\r\nhost: a\r\n\r\n", () => true);
    await expect(stalled).rejects.toThrow("no progress for 20 ms");
  });

  test("come over TLS only from a trusted server", async () => {
    const validity = { notBefore: new Date(Date.now() - 3_600_000), notAfter: new Date(Date.now() + 3_600_000) };
    const authority = await createAuthority("Test CA", validity);
    const pair = await issueCertificate(authority, { kind: "node", nodeId: 1, hosts: ["127.0.0.1"] }, validity);
    const served: boolean[] = [];
    const server = createHttpsServer(pair, (request, response) => {
      served.push(isDirect(request));
      response.writeHead(206, whole).end(object);
    }).listen(0, "127.0.0.1");
    await once(server, "listening");
    const trusted = getCACertificates();
    onTestFinished(() => {
      setDefaultCACertificates(trusted);
      server.close().closeAllConnections();
    });
    const store = await storeOn({ endpoint: `https://127.0.0.1:${(server.address() as AddressInfo).port}` });
    await expect(getsObject(store)).rejects.toThrow("certificate");
    setDefaultCACertificates([authority.cert]);
    for (let count = 0; count < 2; count++) expect(await getsObject(store)).toBe(true);
    expect(served).toEqual([true, true]);
  });
});

test("an empty 200 is neither an upload nor an object", async () => {
  await using s3 = await startFakeS3();
  s3.proxy = (_, response) => response.end();
  const store = await storeOn(s3);
  await expect(store.put("a", bodyOf(bytes))).rejects.toThrow("has no ETag");
  await expect(store.get("a", 0, 9)).rejects.toMatchObject(outage);
});

test.each([
  [503, {}, 0],
  [429, { "retry-after": "7" }, 7_000],
  [500, { "retry-after": "7" }, undefined],
])("status %i with %j gives a throttling wait of %s ms", async (status, headers, throttleMs) => {
  await using s3 = await startFakeS3();
  s3.override = (_, response) => response.writeHead(status, headers).end("<Error><Code>SlowDown</Code></Error>");
  await expect((await storeOn(s3)).list("")).rejects.toMatchObject({ ...outage, throttleMs });
});

test.each([
  [500, "InternalError", true],
  [502, "BadGateway", true],
  [503, "SlowDown", true],
  [400, "RequestTimeout", true],
  [301, "PermanentRedirect", false],
  [403, "AccessDenied", false],
  [404, "NoSuchBucket", false],
  [501, "NotImplemented", false],
])("status %i %s is transient: %s", async (status, code, isTransient) => {
  await using s3 = await startFakeS3();
  s3.proxy = (_, response) => sendError(response, status, code, "no");
  await expect((await storeOn(s3)).list("")).rejects.toMatchObject({ ...outage, isTransient });
});

test("a broken connection is transient, and a failed TLS handshake is not", async () => {
  await using s3 = await startFakeS3();
  s3.proxy = (request) => request.socket.destroy();
  await expect((await storeOn(s3)).list("")).rejects.toMatchObject({ ...outage, isTransient: true });
  const overTls = await storeOn({ endpoint: s3.endpoint.replace("http:", "https:") });
  await expect(overTls.list("")).rejects.toMatchObject({ ...outage, isTransient: false });
});

test("an error has S3's message, without secrets", async () => {
  await using s3 = await startFakeS3();
  s3.proxy = (_, response) => sendError(response, 400, "InvalidRequest", "Object Lock\nrejects hunter2");
  await expect((await storeOn(s3)).list("")).rejects.toThrow("400 InvalidRequest: Object Lock rejects ***");
});

test.each([{}, inParts])("a new object has the configured encryption and class: %j", async (settings) => {
  await using s3 = await startFakeS3();
  const store = await storeOn(s3, { ...settings, ...withKms, "remote.storage.class": "STANDARD_IA" });
  await store.put("a", bodyOf(bytes));
  expect(s3.requests[0]?.headers).toMatchObject({
    "x-amz-server-side-encryption": "aws:kms",
    "x-amz-server-side-encryption-aws-kms-key-id": "alias/varve",
    "x-amz-storage-class": "STANDARD_IA",
  });
});

test("requests go through the configured proxy", async () => {
  await using s3 = await startFakeS3();
  await using proxy = await startFakeS3();
  const store = await storeOn(s3, { "remote.storage.proxy.url": proxy.endpoint });
  await store.put("a", bodyOf(bytes));
  expect(await store.get("a", 0, 999)).toHaveLength(bytes.length);
  expect(proxy.requests[0]?.url).toContain(`${s3.endpoint}/bucket/a`);
  expect(s3.requests).toEqual([]);
});

test("virtual addressing puts the bucket into the host name alone", async () => {
  await using proxy = await startFakeS3();
  const settings = { "remote.storage.proxy.url": proxy.endpoint, "remote.storage.addressing": "virtual" } as const;
  const store = await storeOn({ endpoint: proxy.endpoint.replace("127.0.0.1", "localhost") }, settings);
  await expect(store.delete("a/b")).rejects.toThrow("NoSuchBucket");
  expect(proxy.requests[0]?.url).toMatch(/^http:\/\/bucket\.localhost:\d+\/a\/b(\?|$)/);
});

test("requests are signed with the store's time once it has rejected the broker's", async () => {
  await using s3 = await startFakeS3();
  s3.proxy = ({ headers }, response) => {
    const storeMs = Date.now() + 1_200_000;
    const signed = String(headers["x-amz-date"]).replace(/(....)(..)(..T..)(..)/, "$1-$2-$3:$4:");
    response.setHeader("date", new Date(storeMs).toUTCString());
    if (Math.abs(Date.parse(signed) - storeMs) > 900_000) sendError(response, 403, "RequestTimeTooSkewed");
  };
  const store = await storeOn(s3);
  await store.put("a", bodyOf(bytes));
  await store.list("");
  expect(s3.requests).toHaveLength(3);
});

describe("credentials", () => {
  const expiration = "2999-01-01T00:00:00Z";
  const role = { AccessKeyId: "role-id", SecretAccessKey: "hunter2", Expiration: expiration };

  test("expired keys are read again at once", async () => {
    await using s3 = await startFakeS3();
    const profile = (id: string) => `aws_access_key_id=${id}\naws_secret_access_key=hunter2\n`;
    const file = fileWith(profile("old"));
    const store = await storeOn(s3, { "remote.storage.credentials.file": file });
    await store.list("");
    writeFileSync(file, profile("new"));
    s3.proxy = (_, response) => signers(s3).at(-1) === "old" && sendError(response, 400, "ExpiredToken");
    await store.put("a", bodyOf(bytes));
    expect(signers(s3)).toEqual(["old", "old", "new"]);
  });

  test("a web identity is exchanged at STS, though not at startup", async () => {
    await using s3 = await startFakeS3();
    await using sts = await startFakeS3();
    const fields = Object.entries({ ...role, SessionToken: "session" }).map(
      ([tag, text]) => `<${tag}>${text}</${tag}>`,
    );
    const result = `<AssumeRoleWithWebIdentityResult><Credentials>${fields.join("")}</Credentials></AssumeRoleWithWebIdentityResult>`;
    const bodies: string[] = [];
    sts.proxy = (_, response, body) => {
      bodies.push(String(body));
      response.end(`<AssumeRoleWithWebIdentityResponse>${result}</AssumeRoleWithWebIdentityResponse>`);
    };
    const environment = {
      AWS_WEB_IDENTITY_TOKEN_FILE: fileWith("pod-token"),
      AWS_ROLE_ARN: "arn:aws:iam::111122223333:role/varve",
      AWS_ENDPOINT_URL_STS: sts.endpoint,
    };
    const store = await storeOn(s3, {}, environment);
    expect(bodies).toEqual([]);
    await store.list("");
    await store.list("");
    expect(bodies).toEqual([expect.stringContaining("WebIdentityToken=pod-token")]);
    expect(signers(s3)).toEqual(["role-id", "role-id"]);
  });

  test("a container's role is read with its token, and a bad response is not quoted", async () => {
    await using s3 = await startFakeS3();
    await using agent = await startFakeS3();
    const environment = {
      AWS_CONTAINER_CREDENTIALS_FULL_URI: `${agent.endpoint}/v1/credentials`,
      AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: fileWith("pod-token"),
    };
    const store = await storeOn(s3, {}, environment);
    agent.proxy = (_, response) => response.end("hunter2");
    await expect(store.list("")).rejects.toThrow(/the container's role gave no credentials: [A-Za-z]+$/);
    agent.proxy = (_, response) => response.end(JSON.stringify({ ...role, Token: "session" }));
    await store.list("");
    expect(agent.requests.at(-1)?.headers.authorization).toBe("pod-token");
    expect(signers(s3)).toEqual(["role-id"]);
  });

  test("a profile's credential_process is run", async () => {
    await using s3 = await startFakeS3();
    const output = fileWith(JSON.stringify({ ...role, Version: 1 }));
    const config = fileWith(`[profile varve]\ncredential_process = cat ${output}\n`);
    await (await storeOn(s3, {}, { AWS_CONFIG_FILE: config, AWS_PROFILE: "varve" })).list("");
    expect(signers(s3)).toEqual(["role-id"]);
  });
});
