// Runs SeaweedFS as an S3 server on loopback, with one bucket and static keys. It is installed from
// conda-forge on first use, unless VARVE_TEST_WEED names the `weed` program.

import { once } from "node:events";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { AwsClient } from "aws4fetch";
import { Subprocess } from "../subprocess.ts";

export interface SeaweedFs extends AsyncDisposable {
  readonly port: number;
  /** Signs requests to it. */
  readonly client: AwsClient;
}

export const bucket = "varve";
const keys = { accessKeyId: "dummy-id", secretAccessKey: "dummy-secret" };
const startMsMax = 90_000;
const portFlags = ["s3", "master", "volume", "filer"].flatMap((part) => [`${part}.port`, `${part}.port.grpc`]);

/** What makes a Varve node use the S3 server at this port. */
export function s3Environment(port: number, prefix: string): Record<string, string> {
  return {
    VARVE_REMOTE_STORAGE_URL: `s3://${bucket}/${prefix}`,
    VARVE_REMOTE_STORAGE_ENDPOINT: `http://127.0.0.1:${port}`,
    AWS_ACCESS_KEY_ID: keys.accessKeyId,
    AWS_SECRET_ACCESS_KEY: keys.secretAccessKey,
    AWS_SESSION_TOKEN: "",
    AWS_EC2_METADATA_DISABLED: "true",
  };
}

/** @param parent of its data directory; empty for the system's temporary directory. */
export async function startSeaweedFs(parent = ""): Promise<SeaweedFs> {
  const weed = await install();
  const directory = mkdtempSync(join(parent || tmpdir(), "varve-s3-"));
  const credentials = [{ accessKey: keys.accessKeyId, secretKey: keys.secretAccessKey }];
  const identities = [{ name: "varve", credentials, actions: ["Admin", "Read", "List", "Write"] }];
  writeFileSync(join(directory, "s3.json"), JSON.stringify({ identities }));
  const ports = await freePorts(portFlags.length);
  const server = new Subprocess(weed, [
    ...["server", "-s3", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false", "-s3.port.iceberg=0"],
    ...portFlags.map((flag, at) => `-${flag}=${ports[at]}`),
    ...["s3", "filer"].map((part) => `-${part}.localSocket=${join(directory, `${part}.sock`)}`),
    ...[`-dir=${directory}`, `-s3.config=${join(directory, "s3.json")}`, "-volume.max=64"],
  ]);
  const kill = () => server.child.kill("SIGKILL");
  process.once("exit", kill);
  const seaweed: SeaweedFs = {
    port: ports[0]!,
    client: new AwsClient({ ...keys, service: "s3", region: "us-east-1", retries: 0 }),
    async [Symbol.asyncDispose]() {
      await server.stop("SIGKILL");
      process.off("exit", kill);
      rmSync(directory, { recursive: true, force: true });
    },
  };
  for (const deadlineMs = performance.now() + startMsMax; !(await acceptsObjects(seaweed)); await delay(250)) {
    if (server.isRunning && performance.now() < deadlineMs) continue;
    await seaweed[Symbol.asyncDispose]();
    throw new Error(`SeaweedFS did not start\n${server.stderr.slice(-4_000)}`);
  }
  return seaweed;
}

async function install(): Promise<string> {
  const prefix = join(import.meta.dirname, "../../../node_modules/.cache/seaweedfs");
  const weed = process.env.VARVE_TEST_WEED ?? join(prefix, "bin/weed");
  if (process.env.VARVE_TEST_WEED !== undefined || existsSync(weed)) return weed;
  await new Subprocess("micromamba", ["create", "-y", "-p", prefix, "-c", "conda-forge", "seaweedfs"]).output();
  return weed;
}

async function acceptsObjects({ client, port }: SeaweedFs): Promise<boolean> {
  const call = (path: string, init: RequestInit = {}) =>
    client
      .fetch(`http://127.0.0.1:${port}/${path}`, init)
      .then((response) => response.text())
      .catch(() => undefined);
  const body = "x".repeat(300_000);
  await call(bucket, { method: "PUT" });
  await call(`${bucket}/ready`, { method: "PUT", body });
  return (await call(`${bucket}/ready`)) === body;
}

async function freePorts(count: number): Promise<number[]> {
  const servers = Array.from({ length: count }, () => createServer().listen(0, "127.0.0.1"));
  await Promise.all(servers.map((server) => once(server, "listening")));
  const ports = servers.map((server) => (server.address() as AddressInfo).port);
  await Promise.all(servers.map((server) => once(server.close(), "close")));
  return ports;
}
