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

/** A client that sends a numbered record each second, and consumes its own records. */
class Application {
  ackedCount = 0;
  readonly received: number[] = [];
  readonly errors: unknown[] = [];
  readonly #sending: Promise<unknown>;
  #isSending = true;

  constructor(client: Varve, id: number) {
    const fail = (error: unknown) => this.errors.push(error);
    this.#sending = this.#send(client, id).catch(fail);
    this.#consume(client, id).catch(fail);
  }

  async stopSending(): Promise<void> {
    this.#isSending = false;
    await this.#sending;
  }

  async #send(client: Varve, id: number): Promise<void> {
    while (this.#isSending) {
      await client.send("orders", { partition: id % partitions, value: `${id} ${this.ackedCount}` });
      this.ackedCount += 1;
      await sleep(1_000);
    }
  }

  async #consume(client: Varve, id: number): Promise<void> {
    for await (const { value } of client.consume("orders", { from: "earliest", partitions: [id % partitions] })) {
      const [sender, number] = Buffer.from(value!).toString().split(" ").map(Number);
      if (sender === id) this.received.push(number!);
    }
  }
}

/** Waits until every application has received a record that it sends after this call. */
async function expectProgress(applications: readonly Application[]): Promise<void> {
  const goals = applications.map(({ ackedCount }) => ackedCount + 2);
  const state = () => ({
    stalled: applications.filter(({ received }, at) => received.length < goals[at]!).length,
    errors: applications.flatMap(({ errors }) => errors.map(String)),
  });
  await expect.poll(state, patience).toEqual({ stalled: 0, errors: [] });
}

for (const proxy of proxies) {
  test.skipIf(!proxy.isInstalled)(
    `${clientCount} clients get each record once through ${proxy.name}, across a reload and a killed node`,
    { timeout: 400_000 },
    async () => {
      const { bootstrap, sidecars, nodes } = await startCluster(proxy);
      const clients: Varve[] = [];
      onTestFinished(async () => void (await Promise.all(clients.map((client) => client.close()))));
      // This process stands for all clients, so it connects only as many at once as it can in their timeout.
      while (clients.length < clientCount)
        clients.push(...(await Promise.all(Array.from({ length: 10 }, () => connect(bootstrap, { auth })))));
      const { admin } = clients[0]!;
      await admin.createTopic({ name: "orders", partitions });
      const applications = clients.map((client, id) => new Application(client, id));
      await expectProgress(applications);
      // Without pooling, each client would have three connections.
      expect((await admin.listConnections({ limit: 1_000 })).connections.length).toBeLessThan(clientCount);

      await Promise.all(sidecars.map((sidecar) => sidecar.reload()));
      await expectProgress(applications);
      await nodes[0]!.stop("SIGKILL");
      await expectProgress(applications);
      await nodes[0]!.start(varve);
      await expectProgress(applications);

      await Promise.all(applications.map((application) => application.stopSending()));
      for (const { received, ackedCount, errors } of applications) {
        expect(errors).toEqual([]);
        await expect.poll(() => received, patience).toEqual(Array.from({ length: ackedCount }, (_, at) => at));
      }
    },
  );
}
