// Bill, the tenant that must notice nothing: what it sets up before shop's calls, and checks after them.

import { deepStrictEqual } from "node:assert";
import { sleep } from "@varve/runtime";
import { drivers } from "../../support/protocols/drivers.ts";
import type { RawClient } from "../../support/protocols/raw-client.ts";
import { callGrpc } from "./grpc-call.ts";
import { arnOf, type Handles, kinds, sharedName } from "./names.ts";
import { ensureObject, must, objectKinds } from "./objects.ts";
import { secret, type Tenant, throwIfRejected } from "./tenant.ts";

/** Shop aims at the first set. The second shows in any listing that is not filtered. */
const sets = ["bill-old", `bill-${secret}`];
const subject = "bill-old-subject";
/** The fields that change with time alone. */
const clockFields = /^(ageMs|\w+AgeMs|lagMs|nowMs|elapsedMs)$/;

export class Bystander {
  readonly #bill: Tenant;
  readonly #root: Tenant;
  readonly #handles: Handles;
  readonly #subscribers: RawClient[] = [];
  #before: unknown;

  constructor(bill: Tenant, root: Tenant, handles: Handles) {
    this.#bill = bill;
    this.#root = root;
    this.#handles = handles;
  }

  async setUp(): Promise<void> {
    const bill = this.#bill;
    await bill.aws.create(sharedName);
    await bill.aws.send(sharedName, secret);
    await bill.aws.callSns("CreateTopic", { Name: sharedName });
    for (const set of sets) for (const kind of kinds) await ensureObject(bill, set, kind, this.#handles);
    for (const driver of drivers) {
      const subscriber = await bill.logIn(driver, { isSubscriber: true, clientId: `bill-${driver.name}` });
      await subscriber.subscribe(subject, driver.features.includes("groups") ? `workers-${driver.name}` : undefined);
      await subscriber.subscribe(`bill-${secret}`);
      this.#subscribers.push(subscriber);
    }
    this.#before = await this.#view();
  }

  /** @throws unless bill's objects are as they were, and its old and new names work. */
  async check(): Promise<void> {
    const owner = this.#bill;
    await must(
      "bill's state has changed",
      this.#view().then((after) => deepStrictEqual(after, this.#before)),
    );
    for (const set of ["bill-old", "bill-new"]) {
      for (const kind of kinds) await ensureObject(owner, set, kind, this.#handles);
      for (const kind of kinds) {
        const name = `${set}-${kind}`;
        await must(`bill cannot use ${name}`, objectKinds[kind].use?.({ owner, name, set }, this.#handles.get(name)));
      }
    }
    await must(
      "bill cannot adopt its shared queue's topic",
      owner.http("pubsubRest", `PUT /v1/projects/bill/topics/${sharedName}`, {}),
    );
    await must("bill's subscribers are disturbed", this.#checkSubjects());
    await this.publishShared("news".repeat(500));
  }

  async publishShared(Message: string): Promise<void> {
    await must(
      "bill cannot publish to its shared topic",
      this.#bill.aws.callSns("Publish", { TopicArn: arnOf("sns", sharedName), Message }),
    );
  }

  async #checkSubjects(): Promise<void> {
    const count = 4;
    for (const driver of drivers) {
      const publisher = await this.#bill.logIn(driver);
      for (let sent = 0; sent < count; sent++) publisher.publish(subject, `${secret} ${driver.name}`);
    }
    await sleep(this.#bill.clock, 3_000);
    for (const [at, { name }] of drivers.entries()) {
      const subscriber = this.#subscribers[at]!;
      throwIfRejected(subscriber);
      // Protocols that share a topic also get each other's messages.
      const payloads = subscriber.payloads.filter((text) => text.endsWith(name) || !text.startsWith(secret));
      deepStrictEqual(payloads, Array(count).fill(`${secret} ${name}`));
    }
  }

  async #view(): Promise<unknown> {
    const [owner, set] = [this.#bill, "bill-old"];
    const view: Record<string, unknown> = {};
    for (const kind of kinds) {
      const name = `${set}-${kind}`;
      view[name] = await must(name, objectKinds[kind].view?.({ owner, name, set }, this.#handles.get(name)));
    }
    for (const topic of (await callGrpc(owner, "Admin/ListTopics", { limit: 1_000 })).topics) {
      const { name, topicId } = topic;
      if (!name.includes("bill")) continue;
      const entries = [
        { topicId, earliest: {} },
        { topicId, latest: {} },
      ];
      const offsets = await Promise.all(
        entries.map((entry) => callGrpc(owner, "Admin/ListOffsets", { entries: [entry] })),
      );
      view[`topic ${name}`] = [topic, offsets, await callGrpc(owner, "Admin/DescribeConfigs", { topicName: name })];
    }
    for (const list of [
      "Groups/ListGroups",
      "Queues/ListQueues",
      "Schemas/ListSubjects",
      "Transactions/ListTransactions",
    ])
      view[list] = await callGrpc(owner, list, {});
    for (const list of ["Security/ListUsers", "Security/ListAcls", "Security/ListQuotas", "Schemas/GetSettings"])
      view[list] = await callGrpc(this.#root, list, { filter: { includeKeyPrefixes: true } });
    view.definitions = await this.#root.http("management", "GET /api/definitions/bill");
    return JSON.parse(JSON.stringify(view, (key, value) => (clockFields.test(key) ? undefined : value)));
  }
}
