// schemathesis sends a node requests generated from its OpenAPI description: none may cause a 5xx or
// a response that the description does not allow. VARVE_TEST_OPENAPI_EXAMPLES makes the run long and random.

import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import type { Varve } from "@varve/client";
import { startCluster } from "@varve/testing";
import { expect, test } from "vitest";
import { type Call, httpClient } from "../../http.ts";

const python = process.env.VARVE_TEST_PYTHON ?? "python3";
const isInstalled = spawnSync(python, ["-c", "import schemathesis"]).status === 0;
const examples = process.env.VARVE_TEST_OPENAPI_EXAMPLES;
const effort =
  examples === undefined
    ? ["--phases=examples,coverage,fuzzing", "--max-examples=5", "--generation-deterministic"]
    : [`--max-examples=${examples}`];

/** Streams are excluded, a socket needs an upgrade, and logins, users and ACLs need access control. */
const neverSucceed = [
  "createAcls",
  "createUser",
  "deleteAcl",
  "deleteUser",
  "deleteUserByQuery",
  "listAcls",
  "listUsers",
  "logIn",
  "setPassword",
  "socket",
  "stream",
  "streamSubjects",
];

/** Creates what the examples of the OpenAPI description and schemathesis.toml name. */
async function seed(varve: Varve): Promise<void> {
  const { admin, raw } = varve;
  await admin.createTopics(
    Object.entries({ orders: 2, spare: 1, changing: 1, paced: 1 }).map(([name, partitions]) => ({ name, partitions })),
  );
  const records = Array.from({ length: 200 }, (_, id) => ({
    key: `k${id}`,
    value: JSON.stringify({ id }),
    headers: { a: "b" },
  }));
  await varve.send("orders", [...records, { key: Uint8Array.of(255), value: null }]);
  await varve.send("paced", records);
  for (const group of ["billing", "spare"]) await admin.groups.seek(group, { offset: 1 }, { topics: ["orders"] });
  await varve.consume("orders", { group: "live", from: "earliest" })[Symbol.asyncIterator]().next();
  await varve.transaction((tx) => tx.send("orders", { value: "paid" }), { id: "payments" });
  await admin.schemas.register("orders-value", { text: '"string"' });
  for (const name of ["nightly", "spare"])
    await admin.schedules.upsert(name, { cron: "@yearly", topic: "orders", record: { value: "all" } });
  await varve.queue("emptied").add("job");
  await varve.queue("shop", { steps: true }).ready();
  for (const queue of ["mailers", "spare-queue"]) {
    const [job] = await raw.jobs.take(queue, "orders", { limit: 2, waitMs: 0, from: "earliest" });
    await raw.jobs.acknowledge(queue, [job!.location], { kind: "reject", cause: "bounced" });
  }
}

/** Returns the id of a replay that can be resumed. */
async function stopReplay(call: Call): Promise<string> {
  const { id } = (await call("POST /v1/replays", { topic: "paced", to: { topic: "stopped" }, rate: 0.001 })).json;
  const written = async () => (await call(`GET /v1/replays/${id}`)).json.progress.written;
  await expect.poll(written, { timeout: 60_000 }).toBeGreaterThan(0);
  expect((await call(`POST /v1/replays/${id}/cancel`)).json.canResume).toBe(true);
  return id;
}

test("generated requests cause no 5xx and no undocumented response", { timeout: examples ? 0 : 600_000 }, async ({
  skip,
  signal,
}) => {
  skip(!isInstalled, `${python} lacks packages/gateways/http/test/system/openapi/requirements.txt`);
  await using cluster = await startCluster({ brokers: 1, http: true });
  await using directory = await mkdtempDisposable(join(tmpdir(), "varve-schemathesis-"));
  await seed(await cluster.connect());
  const STOPPED_REPLAY_ID = await stopReplay(httpClient(cluster.httpUrls[0]!));
  const url = `${cluster.httpUrls[0]}/v1/openapi.json`;
  const config = join(import.meta.dirname, "schemathesis.toml");
  const hooks = { SCHEMATHESIS_HOOKS: join(import.meta.dirname, "hooks.py"), PYTHONDONTWRITEBYTECODE: "1" };
  const child = spawn(
    python,
    ["-m", "schemathesis.cli", "--no-color", "--config-file", config, "run", url, ...effort],
    {
      cwd: directory.path,
      env: { ...process.env, ...hooks, STOPPED_REPLAY_ID, no_proxy: "*", PYTHONHASHSEED: "0" },
      stdio: ["ignore", "pipe", "inherit"],
      signal,
    },
  );
  const [report, [status]] = await Promise.all([text(child.stdout), once(child, "close")]);
  expect(status, report).toBe(0);

  // Errors alone would leave the schemas of successful responses unchecked.
  const { paths } = await (await fetch(url)).json();
  const operations = Object.values(paths).flatMap((methods) =>
    Object.values(methods).map(({ operationId }) => operationId),
  );
  const succeeded = /^succeeded: (.*)$/m.exec(report)![1]!.split(" ");
  expect(operations.filter((operation) => !succeeded.includes(operation)).sort(), report).toEqual(neverSucceed);
});
