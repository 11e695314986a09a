// The console's tail of a subject filter, and its lists of exchanges and connections.

import { once } from "node:events";
import { connect } from "node:net";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { patience, startBrowser } from "../../../../../test/support/clients/browser.ts";
import { startProtocolCluster } from "../../../../../test/support/processes/protocol-cluster.ts";

const settings = { "gateway.routes": "sensors/#=telemetry" };
const cluster = await startProtocolCluster({ enable: ["redis"], hasHttp: true, settings });
afterAll(() => cluster.stop());
const open = await startBrowser(cluster.gatewayUrls[0]!);

test("a filter is tailed through a route, and a protocol that is off says so", async () => {
  const screen = await open("/subjects", /404/);
  await screen.click("NATS");
  await screen.click("Tail");
  await screen.sees("NATS is not enabled on this node");
  await screen.click("Redis");
  await screen.fill({ Filter: "sensors:*:temp" });
  await screen.click("Tail");
  await screen.sees("Live");
  await cluster.varve.send("telemetry", [
    { key: "sensors/7/load", value: "0.4" },
    { key: "sensors/7/temp", value: '{"celsius":"<b>21.5</b>"}', headers: { "content-type": "application/json" } },
  ]);
  await expect
    .poll(async () => (await screen.rows()).map((row) => row.slice(1)), patience)
    .toEqual([["sensors:7:temp", '{"celsius":"<b>21.5</b>"}', "content-type=application/json"]]);
  await screen.screenshotWidths("subjects");
  await screen.page.getByRole("button", { name: /^Open message/ }).click();
  await screen.sees("sensors/7/temp", screen.region("Key"));
  await screen.screenshot("subject-details");
});

test("after a burst, the tail has the newest messages", async () => {
  const screen = await open("/subjects?protocol=redis&filter=sensors:burst");
  await screen.sees(/^Live$/);
  const values = Array.from({ length: 1_000 }, (_, at) => String(at));
  await cluster.varve.send(
    "telemetry",
    values.map((value) => ({ key: "sensors/burst", value })),
  );
  await expect
    .poll(async () => (await screen.rows()).map((row) => row[2]), patience)
    .toEqual(values.slice(-200).reverse());
});

test("exchanges are listed as text, and a queue links to its page", async () => {
  const common = { virtualHost: "shop", isDurable: true, isAutoDelete: false, arguments: {}, policy: {} };
  const ends = { source: "<i>orders</i>", destination: "mail", isToExchange: false };
  await cluster.varve.admin.amqp.declare({
    exchanges: [{ ...common, name: ends.source, type: "topic", isInternal: false }],
    queues: [{ ...common, name: "mail", arguments: { "x-queue-mode": "lazy" }, policy: { "x-max-length": 5 } }],
    bindings: [{ virtualHost: "shop", ...ends, routingKey: "order.*", arguments: {} }],
  });
  const screen = await open("/exchanges");
  await screen.sees("<i>orders</i>", screen.region("Exchanges"));
  await screen.sees("order.*", screen.region("Bindings"));
  await screen.sees("no effect", screen.region("Queues"));
  await screen.screenshotWidths("exchanges");
  expect(await screen.runCopiedCommand()).toMatch(
    /^shop +mail +shop.mail +0 +durable +x-queue-mode="lazy" \(no effect\), x-max-length=5 \(policy\)$/m,
  );
  await screen.region("Queues").getByRole("link", { name: "mail", exact: true }).click();
  await screen.page.getByRole("heading", { name: "shop.mail", level: 1 }).waitFor();
});

test("connections are listed and filtered, and a node that is down is named", async () => {
  const socket = connect(cluster.ports.redis[1]!, "127.0.0.1");
  onTestFinished(() => void socket.destroy());
  socket.write("CLIENT SETNAME <i>pump</i>\r\nSUBSCRIBE a b\r\n");
  await once(socket, "data");
  const screen = await open("/connections");
  await screen.sees("<i>pump</i>");
  await screen.screenshotWidths("connections");
  await screen.fill({ "Client id starts with": "<i>" });
  await screen.click("Apply");
  await expect
    .poll(async () => (await screen.rows()).map((row) => [row[1], row[3], row[5]]), patience)
    .toEqual([["Redis", "2", "2"]]);
  expect(await screen.runCopiedCommand()).toMatch(/^ +2 +redis .* <i>pump<\/i> .*\n\n1 connection: 1 redis$/m);
  await screen.click("Nodes");
  await screen.sees(cluster.protocolAddresses.redis[2]!);
  await screen.click("Connections");
  await cluster.kill(3);
  await screen.sees("The connections of node 3 are missing");
});
