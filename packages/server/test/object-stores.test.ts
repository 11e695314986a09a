// The directory and S3 stores: their contract, outages, settings and credentials.

import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { defaults, type ServerConfig, serverConfigTable } from "@varve/model";
import { bodyOf, type ObjectStore } from "@varve/runtime";
import { objectStoreContract } from "@varve/runtime/contract";
import { nodeClock } from "@varve/runtime/node";
import { describe, expect, onTestFinished, test } from "vitest";
import { objectStoreProblems } from "../src/config/object-store.ts";
import { CredentialCache } from "../src/node/object-store/credential-cache.ts";
import { DirectoryStore } from "../src/node/object-store/directory-store.ts";
import { openObjectStore } from "../src/node/object-store/open.ts";
import { bucketUrlOf } from "../src/node/object-store/open-s3.ts";
import { S3Store } from "../src/node/object-store/s3-store.ts";
import { type FakeS3, startFakeS3 } from "./fake-s3.ts";

const body = bodyOf(Uint8Array.of(1, 2, 3));
const keys = { AWS_ACCESS_KEY_ID: "env-id", AWS_SECRET_ACCESS_KEY: "hunter2", AWS_EC2_METADATA_DISABLED: "true" };

function temporaryDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), "varve-objects-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return directory;
}

function directoryStore(parent: string): DirectoryStore {
  return new DirectoryStore({ root: join(parent, "root"), usedFile: join(parent, "used"), pageObjectsMax: 5 });
}

function s3Store({ endpoint }: FakeS3, bucket = "bucket", idleMsMax = 60_000): S3Store {
  const credentials = new CredentialCache(async () => ({ accessKeyId: "id", secretAccessKey: "hunter2" }));
  const bucketUrl = new URL(`${endpoint}/${bucket}/`);
  const upload = { partBytes: 100_000, checksum: "md5", headers: {} } as const;
  const http = { socketTimeout: idleMsMax };
  return new S3Store({ bucket, prefix: "p/", bucketUrl, region: "r", credentials, pageObjectsMax: 5, http, upload });
}

function configOf(settings: Partial<ServerConfig>): ServerConfig {
  return { ...defaults(serverConfigTable), "remote.storage.url": "s3://bucket/p", ...settings };
}

async function expectOutage(store: ObjectStore, message: RegExp): Promise<void> {
  const calls = [
    () => store.put("a", body),
    () => store.get("a", 0, 1),
    () => store.list(""),
    () => store.listDirectories(""),
    () => store.delete("a"),
  ];
  for (const call of calls)
    await expect(call()).rejects.toMatchObject({ kind: "unavailable", message: expect.stringMatching(message) });
}

test.skipIf(process.platform === "win32").each([
  ["keeps its objects private", 0o775, 0o700],
  ["shares its objects with the group of a setgid root", 0o2775, 0o770],
])("a directory store %s", async (_, rootMode, allowed) => {
  const parent = temporaryDirectory();
  const root = join(parent, "root");
  const modeOf = (name: string) => statSync(join(root, name)).mode & 0o777;
  mkdirSync(root);
  const expected = modeOf(".") & allowed;
  chmodSync(root, rootMode);
  await directoryStore(parent).put("a/b/c", body);
  for (const name of [".uploads", "a", "a/b"]) expect(modeOf(name), name).toBe(expected);
  for (const name of [".varve-store", "a/b/c"]) expect(modeOf(name), name).toBe(expected & 0o666);
});

objectStoreContract("directory", (script) => {
  const parent = temporaryDirectory();
  mkdirSync(join(parent, "root"));
  return script(directoryStore(parent), nodeClock);
});

objectStoreContract("S3", async (script) => {
  await using s3 = await startFakeS3();
  s3.objects.set("p2/other", Buffer.alloc(1)).set("p/foreign name", Buffer.alloc(1));
  await script(s3Store(s3), nodeClock);
});

describe("the directory store", () => {
  test("a missing root is an outage, and is not created", async () => {
    const parent = temporaryDirectory();
    await expectOutage(directoryStore(parent), /does not exist/);
    expect(existsSync(join(parent, "root"))).toBe(false);
  });

  test("an unmounted root is an outage, also after a restart, until it is back", async () => {
    const parent = temporaryDirectory();
    const root = join(parent, "root");
    mkdirSync(root);
    const store = directoryStore(parent);
    await store.put("a", body);
    renameSync(root, join(parent, "away"));
    mkdirSync(root);
    await expectOutage(store, /is it mounted/);
    await expectOutage(directoryStore(parent), /is it mounted/);
    expect(readdirSync(root)).toEqual([]);
    rmSync(root, { recursive: true });
    renameSync(join(parent, "away"), root);
    expect(await store.get("a", 0, 9)).toHaveLength(3);
  });
});

describe("the S3 store", () => {
  test("a missing bucket is an outage, not a missing object", async () => {
    await using s3 = await startFakeS3();
    await expectOutage(s3Store(s3, "other"), /s3:\/\/other\/p is unavailable: status 404 NoSuchBucket/);
  });

  test("a redirect is not followed, and a response body is not quoted", async () => {
    await using s3 = await startFakeS3();
    s3.override = (_, response) => response.writeHead(307, { location: `${s3.endpoint}/moved` }).end("hunter2");
    await expectOutage(s3Store(s3), /status 307; redirects are not followed, so check [^2]+$/);
    expect(s3.requests).toHaveLength(5);
  });

  test("an https URL for a plain port says so", async () => {
    await using s3 = await startFakeS3();
    const store = s3Store({ ...s3, endpoint: s3.endpoint.replace("http:", "https:") });
    await expect(store.list("")).rejects.toMatchObject({
      message: expect.stringMatching(/does not use TLS on this port; should the URL start with http:\?$/),
      isTransient: false,
    });
  });

  test("a refused connection is transient only at an endpoint that has responded before", async () => {
    const s3 = await startFakeS3();
    const [used, unused] = [s3Store(s3), s3Store(s3)];
    await used.list("");
    await s3[Symbol.asyncDispose]();
    for (const _ of ["the old connection", "a new one"])
      await expect(used.list("")).rejects.toMatchObject({ isTransient: true });
    await expect(unused.list("")).rejects.toMatchObject({ isTransient: false });
  });

  test("a stalled, truncated, oversized or misplaced response is an outage", async () => {
    await using s3 = await startFakeS3();
    const store = s3Store(s3);
    s3.override = () => {};
    await expect(s3Store(s3, "bucket", 20).get("a", 0, 9)).rejects.toThrow("no progress");
    s3.override = (_, response) =>
      response.writeHead(200, { "content-length": 9 }).write("a", () => response.destroy());
    await expect(store.get("a", 0, 9)).rejects.toMatchObject({ kind: "unavailable" });
    s3.override = (_, response) => response.writeHead(200).end("0123456789");
    await expect(store.get("a", 0, 9)).rejects.toThrow(/longer than 9 bytes; .* ignores the Range header/);
    await expect(store.list("")).rejects.toMatchObject({ kind: "unavailable" });
    s3.override = (_, response) => response.writeHead(206, { "content-range": "bytes 0-0/9" }).end("0");
    await expect(store.get("a", 5, 1)).rejects.toMatchObject({ kind: "unavailable" });
  });
});

describe("settings", () => {
  test.each([
    { "remote.storage.url": "s3://id:hunter2@bucket" },
    { "remote.storage.url": "s3://bucket/../hunter2" },
    { "remote.storage.url": "file://host/hunter2" },
    { "remote.storage.endpoint": "https://id:hunter2@127.0.0.1" },
    { "remote.storage.region": "hunter2.example/" },
    { "remote.storage.proxy.url": "http://id:hunter2@127.0.0.1" },
    { "remote.storage.kms.key.id": "hunter2" },
    { "remote.storage.class": "GLACIER" },
    { "remote.storage.class": "STANDARD_IA", "remote.storage.url": "file:///hunter2" },
  ])("%j is rejected without being quoted", (settings) => {
    expect(objectStoreProblems(configOf(settings))).toEqual([expect.not.stringContaining("hunter2")]);
  });

  test.each([
    { url: "s3://b/v", fault: "a bucket of 2 to 254" },
    { url: "s3://Bucket/v", fault: "a bucket of 2 to 254 lowercase" },
    { url: "s3://bucket/a b", fault: "a prefix of letters" },
  ])("the error for $url names its fault", ({ url, fault }) => {
    expect(objectStoreProblems(configOf({ "remote.storage.url": url }))).toEqual([expect.stringContaining(fault)]);
  });

  test("the bucket is in the host name at Amazon, and in the path elsewhere", () => {
    const urlOf = (settings: Partial<ServerConfig>, bucket = "b") => bucketUrlOf(configOf(settings), bucket, "r").href;
    expect(urlOf({})).toBe("https://b.s3.r.amazonaws.com/");
    expect(urlOf({}, "a.b")).toBe("https://s3.r.amazonaws.com/a.b/");
    expect(urlOf({ "remote.storage.endpoint": "http://minio:9000" })).toBe("http://minio:9000/b/");
  });

  test.each([
    ["us-east-1", "amazonaws.com"],
    ["cn-north-1", "amazonaws.com.cn"],
    ["eusc-de-east-1", "amazonaws.eu"],
  ])("Amazon's region %s is in the domain %s", (region, domain) => {
    expect(bucketUrlOf(configOf({}), "b", region).href).toBe(`https://b.s3.${region}.${domain}/`);
  });

  test("credentials come from the configured file, else the environment, else AWS's file", async () => {
    await using s3 = await startFakeS3();
    const file = join(temporaryDirectory(), "credentials");
    const profile = (name: string) => `[${name}]\naws_access_key_id = ${name}-id\naws_secret_access_key=hunter2\n`;
    writeFileSync(file, profile("default") + profile("other"));
    const signerOf = async (settings: Partial<ServerConfig>, environment: Record<string, string>) => {
      const config = configOf({ ...settings, "remote.storage.endpoint": s3.endpoint });
      await (await openObjectStore(config, environment)).list("");
      return /Credential=([^/]+)/.exec(s3.requests.at(-1)?.headers.authorization ?? "")?.[1];
    };
    expect(await signerOf({ "remote.storage.credentials.file": file }, keys)).toBe("default-id");
    expect(await signerOf({}, { ...keys, AWS_SHARED_CREDENTIALS_FILE: file })).toBe("env-id");
    expect(await signerOf({}, { AWS_SHARED_CREDENTIALS_FILE: file, AWS_PROFILE: "other" })).toBe("other-id");
    const missing = { AWS_SHARED_CREDENTIALS_FILE: `${file}.none`, AWS_CONFIG_FILE: `${file}.none` };
    await expect(signerOf({}, missing)).rejects.toThrow("needs S3 credentials");
  });

  test("an instance's role is read from the configured service, here a mock", async () => {
    await using s3 = await startFakeS3();
    await using mock = await startFakeS3();
    const role = JSON.stringify({ AccessKeyId: "role-id", SecretAccessKey: "hunter2", Token: "session" });
    const responses = ["token", "role", role];
    mock.override = (_, response) => response.end(responses.shift());
    const settings = { "remote.storage.endpoint": s3.endpoint, "remote.storage.instance.metadata.url": mock.endpoint };
    const store = await openObjectStore(configOf(settings), {});
    await Promise.all([store.list(""), store.list("")]);
    expect(mock.requests).toHaveLength(3);
    expect(s3.requests[0]?.headers["x-amz-security-token"]).toBe("session");
  });
});
