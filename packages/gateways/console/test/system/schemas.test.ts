// The console's schemas, and its view of registered records.

import { createEncoder } from "@varve/client/tooling";
import { afterAll, expect, test } from "vitest";
import { patience, startBrowser } from "../../../../../test/support/clients/browser.ts";
import { startProtocolCluster } from "../../../../../test/support/processes/protocol-cluster.ts";

const cluster = await startProtocolCluster({ enable: [], hasHttp: true });
afterAll(() => cluster.stop());
const open = await startBrowser(cluster.gatewayUrls[0]!);
const { admin } = cluster.varve;
const schemaOf = (...fields: object[]) => ({ text: JSON.stringify({ type: "record", name: "Order", fields }) });
const id = { name: "id", type: "long" };
const note = { name: "note", type: "string", default: "<b>none</b>" };

test("a subject shows how its versions differ, as text", async () => {
  const subject = "<i>shop</i>/orders";
  for (const schema of [schemaOf(id), schemaOf(id, note)]) await admin.schemas.register(subject, schema);
  const screen = await open("/schemas");
  await screen.sees(subject);
  await screen.screenshotWidths("schemas");
  await screen.click(subject);
  await screen.sees("5 lines added");
  await screen.sees('"default": "<b>none</b>"');
  await screen.screenshotWidths("schema-versions");
});

test("versions that differ only in a reference show the changed reference", async () => {
  await admin.schemas.register("order", schemaOf(id));
  await admin.schemas.register("order", schemaOf(id, note));
  const text = JSON.stringify({ type: "record", name: "Invoice", fields: [{ name: "order", type: "Order" }] });
  for (const version of [1, 2])
    await admin.schemas.register("invoice", { text, references: [{ name: "Order", subject: "order", version }] });
  const screen = await open("/schemas?subject=invoice");
  await screen.sees("1 line added");
  await screen.sees("- // Order is order@1");
  await screen.sees("+ // Order is order@2");
  await screen.screenshotWidths("schema-references");
});

test("a missing subject gets no advice about users or schedules", async () => {
  const screen = await open("/schemas?subject=missing", /404/);
  await screen.sees("Check its name.");
});

test("a registered record is decoded with every digit, live and in a search", async () => {
  await admin.createTopic({ name: "orders", partitions: 1 });
  await admin.schemas.register("orders-value", schemaOf(id, note));
  const encoder = await createEncoder(await admin.schemas.get({ subject: "orders-value" }));
  const send = (value: object) => cluster.varve.send("orders", { key: "Anna", value: encoder.encode(value) });
  await send({ id: 9007199254740993n });
  const screen = await open("/topics/orders");
  await screen.sees('{"id":9007199254740993,"note":"<b>none</b>"}');
  await send({ id: 2, note: "live" });
  await screen.sees('{"id":2,"note":"live"}');
  await screen.fill({ "Search or filter": "anna" });
  await screen.page.keyboard.press("Enter");
  await screen.sees("2 records with “anna”");
  await screen.fill({ "Search or filter": "value.id > 2" });
  await screen.page.keyboard.press("Enter");
  await expect.poll(() => screen.rows(), patience).toHaveLength(1);
  await screen.page.getByRole("button", { name: /^Open record/ }).click();
  await screen.sees("schema 2", screen.region("Value"));
  await screen.screenshot("registered-record");
});
