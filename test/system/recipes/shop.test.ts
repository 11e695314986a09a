// Runs examples/shop.ts on PGlite, and on a real server and node.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { startSite } from "../../support/backup/site.ts";
import { hasPostgres, PostgresServer } from "../../support/processes/postgres.ts";
import { bareEnvironment } from "../../support/processes/server-process.ts";

const timeout = 300_000;

async function orderTwice(variables: Record<string, string>, expected: object): Promise<void> {
  const { DATABASE_URL: _, ...environment } = bareEnvironment();
  const program = join(import.meta.dirname, "../../../examples/shop.ts");
  const shop = spawn(process.execPath, [program], {
    env: { ...environment, ...variables, PORT: "0" },
    stdio: ["ignore", "pipe", "inherit"],
  });
  onTestFinished(() => void shop.kill("SIGKILL"));
  const [url] = /http:\S+/.exec(String(await once(shop.stdout, "data")))!;
  const order = (fields: object) =>
    fetch(url, { method: "POST", body: JSON.stringify({ customer: "ada", ...fields }) });
  const responses = await Promise.all([{ amount: 40 }, { amount: "many" }, { amount: 2, shipWithinMs: 0 }].map(order));
  expect(responses.map(({ status }) => status)).toEqual([201, 400, 201]);
  const { id } = await responses[0]!.json();
  expect((await fetch(`${url}/${id}/shipped`, { method: "POST" })).status).toBe(202);
  await expect.poll(async () => (await fetch(url)).json(), { timeout }).toEqual([{ customer: "ada", ...expected }]);
  shop.kill("SIGTERM");
  expect(await once(shop, "exit")).toEqual([0, null]);
}

test("the shop needs nothing but Node", { timeout }, () =>
  orderTwice({}, { total: "42", ledger: { charge: 42, shipment: 40, refund: 2 }, confirmations: 2 }),
);

test.skipIf(!hasPostgres)("the shop continues in its database after a restart", { timeout }, async () => {
  await using server = await PostgresServer.start();
  const variables = { DATABASE_URL: server.url, VARVE_BOOTSTRAP: (await startSite()).address };
  await orderTwice(variables, { total: "42", ledger: { charge: 42, shipment: 40, refund: 2 }, confirmations: 2 });
  await orderTwice(variables, { total: "84", ledger: { charge: 84, shipment: 80, refund: 4 }, confirmations: 4 });
});
