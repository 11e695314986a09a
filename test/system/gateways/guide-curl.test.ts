// The HTTP guide's first curl commands work as they are written.

import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { promisify } from "node:util";
import { startCluster } from "@varve/testing";
import { expect, test } from "vitest";

test("the HTTP guide's curl example stores a record and reads it back", async () => {
  const [, script] = /```sh\n(curl [^`]+)```/.exec(
    readFileSync(new URL("../../../docs/http.md", import.meta.url), "utf8"),
  )!;
  await using cluster = await startCluster({ brokers: 3, http: true });
  const commands = script!.replaceAll("localhost:8080", new URL(cluster.httpUrls[0]!).host);
  const { stdout } = await promisify(execFile)("sh", ["-ec", commands], { env: { ...process.env, no_proxy: "*" } });
  const page = JSON.parse(stdout.slice(stdout.lastIndexOf('{"records":')));
  expect(page.records).toMatchObject([{ key: "c42", value: '{"total":19.90}' }]);
});
