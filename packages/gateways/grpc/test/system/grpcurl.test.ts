// Runs the commands of docs/grpc.md with the grpcurl on PATH, against three nodes of `varve up`.

import { execFile, spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { promisify } from "node:util";
import { loadReflectedFiles } from "@varve/proto";
import descriptors from "protobufjs/ext/descriptor/index.js";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { bareEnvironment, varve } from "../../../../../test/support/processes/server-process.ts";

const root = join(import.meta.dirname, "../../../../..");
const page = readFileSync(join(root, "docs/grpc.md"), "utf8");
const [plainCommands, secureCommands] = [...page.matchAll(/^```sh\n(.*?)^```/gms)].map((match) => match[1]);
// CI must not skip.
const isMissing = process.env.CI === undefined && spawnSync("grpcurl", ["-version"]).status !== 0;

describe.skipIf(isMissing)("grpcurl", () => {
  let home: string;
  let addresses: string[];

  /** Runs a script with the first node in place of the documented address. */
  async function shell(script: string, directory = "."): Promise<string> {
    const env = {
      ...bareEnvironment(),
      PATH: `${join(home, "bin")}${delimiter}${process.env.PATH}`,
      VARVE_PROFILES_FILE: join(home, "profiles.json"),
      VARVE_BOOTSTRAP: addresses?.[0],
    };
    const text = script.replaceAll("127.0.0.1:7070", addresses?.[0]);
    return (await promisify(execFile)("sh", ["-ec", text], { cwd: join(home, directory), env })).stdout;
  }

  async function up(flags: string): Promise<void> {
    addresses = JSON.parse(await shell(`varve up --detach --data-dir data --format json ${flags}`)).bootstrap.split(
      ",",
    );
  }

  beforeAll(async () => {
    home = mkdtempSync(join(tmpdir(), "varve-grpcurl-"));
    mkdirSync(join(home, "bin"));
    writeFileSync(join(home, "bin/varve"), `#!/bin/sh\nexec "${process.execPath}" "${varve}" "$@"\n`, { mode: 0o755 });
    await up("--port 0");
  });

  afterAll(async () => {
    await shell("varve down --data-dir data");
    rmSync(home, { recursive: true, force: true });
  });

  test("lists and describes the services, publishes and subscribes", async () => {
    const output = await shell(plainCommands);
    expect(output).toMatch(/^varve\.v1\.Records$/m);
    expect(output).not.toMatch(/^varve\.v1\.(Cluster|Coordination)$/m);
    expect(output).toContain("// Queues deliver the record this much later.");
    expect(output).toMatch(/"results":.*"offset": "0".*"key": "c42",\s+"value": "hello"/s);
  });

  test("every node serves a partition that only one of them has", async () => {
    await shell("varve topic create single --partitions 1 --replication-factor 1");
    expect(addresses).toHaveLength(3);
    for (const [offset, address] of addresses.entries()) {
      const call = (method: string, request: object) =>
        shell(`grpcurl -plaintext -d '${JSON.stringify(request)}' ${address} varve.v1.Records/${method}`);
      const value = `via ${address}`;
      expect(JSON.parse(await call("Publish", { topic: "single", records: [{ value }] }))).toEqual({
        results: [{ partition: 0, offset: String(offset) }],
      });
      expect(await call("Subscribe", { topics: ["single"], start: `@${offset}`, limit: 1 })).toContain(
        `"value": "${value}"`,
      );
    }
  });

  test("reflection sends the descriptors that grpcurl compiles from the .proto files", async () => {
    const sources = (await loadReflectedFiles()).map(({ name }) => `-proto ${name}`).join(" ");
    await shell(`grpcurl -import-path "${join(root, "proto")}" ${sources} -protoset-out compiled describe`);
    await shell("grpcurl -plaintext -protoset-out reflected 127.0.0.1:7070 describe");
    const { FileDescriptorSet } = descriptors;
    const filesOf = (path: string) => {
      const { file } = FileDescriptorSet.toObject(FileDescriptorSet.decode(readFileSync(join(home, path))));
      return Object.fromEntries(file.map(({ sourceCodeInfo, ...rest }) => [rest.name, rest]));
    };
    expect(Object.keys(filesOf("reflected"))).toHaveLength(14);
    expect(filesOf("reflected")).toEqual(filesOf("compiled"));
  });

  test("works with TLS and a password or a certificate, and not without a login", async () => {
    await shell("varve down --data-dir data");
    await up("--secure");
    expect(await shell(secureCommands, "data/security")).toMatch(/"results":.*"value": "with a login"/s);
    const wrong = `-H "authorization: Basic ${btoa("admin:guess")}"`;
    for (const login of ["", wrong])
      await expect(shell(`grpcurl -cacert ca.crt ${login} 127.0.0.1:7070 list`, "data/security")).rejects.toThrow(
        "Unauthenticated",
      );
  });
});
