// The section on sidecars in docs/kubernetes.md: SDK clients reach each of three nodes only through a
// proxy that pools their streams.

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { connect, type Varve } from "@varve/client";
import { expect, onTestFinished, test } from "vitest";
import { varve } from "../../support/processes/server-process.ts";
import { freeAddresses, VersionedNode } from "../../support/processes/versioned-node.ts";
import { type ProxyProgram, proxies } from "./sidecars.ts";

const clientCount = 200;
/** This process stands for all clients. If all logged in at once, its event loop could stall past their timeouts. */
const clientsAtOnce = 10;
const partitions = 20;
const auth = { username: "admin", password: "admin-secret" };
const patience = { timeout: 90_000 };

async function startCluster(proxy: ProxyProgram) {
  const directory = mkdtempSync(join(tmpdir(), "varve-sidecars-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  writeFileSync(join(directory, "password"), auth.password, { mode: 0o600 });
  const [advertised, listeners, peers] = [await freeAddresses(3), await freeAddresses(3), await freeAddresses(3)];
  const sidecars = await Promise.all(
    advertised.map((address, at) => proxy.start({ directory, address, nodeAddress: listeners[at]! })),
  );
  const nodes = listeners.map(
    (listener, at) =>
      new VersionedNode({
        "node-id": at + 1,
        "cluster-id": "Jq5m0Xw2TzG7bY4cKs9dLA",
        "data-dir": join(directory, `data-${at + 1}`),
        listener,
        "advertised-listener": advertised[at]!,
        "cluster-listener": peers[at]!,
        "controller-quorum-voters": peers.map((address, index) => `${index + 1}@${address}`).join(","),
        "access-control": "enforce",
        "super-users": `User:${auth.username}`,
        "super-user-password-file": join(directory, "password"),
        "journal-file-bytes": 4_194_304,
      }),
  );
  for (const node of nodes) onTestFinished(() => node.stop("SIGKILL"));
  await Promise.all(nodes.map((node) => node.start(varve)));
  return { bootstrap: advertised.join(","), sidecars, nodes };
}

/** A client that sends numbered records, and consumes its own. Its streams stay open in between. */
class Application {
  readonly #client: Varve;
  readonly #id: number;
  readonly #sent: number[] = [];
  readonly #received: number[] = [];
  #error: unknown;

  constructor(client: Varve, id: number) {
    this.#client = client;
    this.#id = id;
    this.#consume(client, id).catch((error) => (this.#error = error));
  }

  /** Sends a record, and waits until the consumer has received each record so far once, in order. */
  async roundTrip(): Promise<void> {
    const number = this.#sent.length;
    this.#sent.push(number);
    await this.#client.send("orders", { partition: this.#id % partitions, value: `${this.#id} ${number}` });
    await expect.poll(() => this.#error ?? this.#received, patience).toEqual(this.#sent);
  }

  async #consume(client: Varve, id: number): Promise<void> {
    for await (const { value } of client.consume("orders", { from: "earliest", partitions: [id % partitions] })) {
      const [sender, number] = Buffer.from(value!).toString().split(" ").map(Number);
      if (sender === id) this.#received.push(number!);
    }
  }
}

const roundTrips = (applications: readonly Application[]) => Promise.all(applications.map((one) => one.roundTrip()));

/** Keeps some applications sending during the event, and checks all of them afterwards. */
async function expectToSurvive(applications: readonly Application[], event: () => Promise<unknown>): Promise<void> {
  let isOver = false;
  const keepSending = async () => {
    while (!isOver) await Promise.all([roundTrips(applications.slice(0, clientsAtOnce)), sleep(200)]);
  };
  await Promise.all([keepSending(), event().finally(() => (isOver = true))]);
  for (let at = 0; at < applications.length; at += clientsAtOnce)
    await roundTrips(applications.slice(at, at + clientsAtOnce));
}

for (const proxy of proxies) {
  test.skipIf(!proxy.isInstalled)(
    `${clientCount} clients get each record once through ${proxy.name}, across a reload and a killed node`,
    { timeout: 400_000 },
    async () => {
      const { bootstrap, sidecars, nodes } = await startCluster(proxy);
      const clients = [await connect(bootstrap, { auth })];
      onTestFinished(async () => void (await Promise.all(clients.map((client) => client.close()))));
      const { admin } = clients[0]!;
      await admin.createTopic({ name: "orders", partitions });
      const applications: Application[] = [];
      while (applications.length < clientCount) {
        const joined = await Promise.all(Array.from({ length: clientsAtOnce }, () => connect(bootstrap, { auth })));
        clients.push(...joined);
        for (const client of joined) applications.push(new Application(client, applications.length));
        await roundTrips(applications.slice(-clientsAtOnce));
      }
      // Without pooling, each client would have three connections.
      expect((await admin.listConnections({ limit: 1_000 })).connections.length).toBeLessThan(clientCount);

      await expectToSurvive(applications, async () => {
        for (const sidecar of sidecars) await sidecar.reload();
      });
      await expectToSurvive(applications, () => nodes[0]!.stop("SIGKILL"));
      await expectToSurvive(applications, () => nodes[0]!.start(varve));
    },
  );
}
