// The broker's listings of users, ACLs and quotas, and its read barrier.

import type { MetadataImage } from "@varve/metadata";
import { type Acl, type AclFilter, ClusterError } from "@varve/model";
import { expect, test } from "vitest";
import type { MetadataListener } from "../src/cluster.ts";
import { machine, type Rig, signal, topicId, withBroker } from "./broker-rig.ts";
import { FakeController } from "./fake-controller.ts";

const key = new Uint8Array(32);
const credential = {
  mechanism: "SCRAM-SHA-256",
  salt: key,
  iterations: 4_096,
  storedKey: key,
  serverKey: key,
} as const;
const acl: Acl = {
  principal: "User:alice",
  host: "*",
  permission: "allow",
  operation: "read",
  resourceType: "topic",
  resourceName: "orders",
  patternType: "literal",
};

test("listings wait for what the controller has committed, are sorted, and omit keys", () =>
  withBroker(machine(), new FakeController(), async ({ broker: { security }, controller, sleep }) => {
    const index = controller.index + 1;
    controller.api.committedIndex = async () => index;
    const listings = Promise.all([
      security.listUsers(signal),
      security.listAcls({ operation: "read" }, signal),
      security.listQuotas(signal),
    ]);
    await sleep(100);
    controller.commit(
      ...["bob", "alice"].map(
        (name, at) => ({ kind: "user", user: { name, userId: topicId(at), credentials: [credential] } }) as const,
      ),
      { kind: "acl", acl },
      { kind: "acl", acl: { ...acl, operation: "write" } },
      { kind: "quota", user: "*", values: { connections: 2 } },
    );
    const credentials = [{ mechanism: "SCRAM-SHA-256", iterations: 4_096 }];
    expect(await listings).toEqual([
      ["alice", "bob"].map((name) => ({ name, credentials })),
      [acl],
      [{ user: "*", values: { connections: 2 } }],
    ]);
  }));

test("a change resolves once the broker has applied it", () =>
  withBroker(machine(), new FakeController(), async ({ broker, controller }) => {
    controller.api.createAcls = async () => {
      controller.commit({ kind: "acl", acl });
      return [{ kind: "ok", value: undefined }];
    };
    await broker.security.createAcls([acl], signal);
    expect([...broker.image.acls.values()]).toEqual([acl]);
  }));

test("a change with an unknown outcome is not sent again", () =>
  withBroker(machine(), new FakeController(), async ({ broker, controller }) => {
    let calls = 0;
    controller.api.deleteAcls = async () => {
      throw new ClusterError(++calls === 1 ? "NOT_CONTROLLER" : "REQUEST_TIMED_OUT", "lost leadership");
    };
    await expect(broker.security.deleteAcls([{}], signal)).rejects.toMatchObject({ code: "REQUEST_TIMED_OUT" });
    expect(calls).toBe(2);
  }));

test("without a controller, syncAccess fails and no stale list is served", () =>
  withBroker(machine(), new FakeController(), async ({ broker: { security }, controller }) => {
    controller.api.committedIndex = () => new Promise(() => {});
    await expect(security.syncAccess(signal)).rejects.toMatchObject({ code: "REQUEST_TIMED_OUT" });
    await expect(security.listUsers(signal)).rejects.toMatchObject({ code: "REQUEST_TIMED_OUT" });
  }));

test("a filter with an unknown value is rejected", () =>
  withBroker(machine(), new FakeController(), async ({ broker }) => {
    const filter = { operation: "any" } as unknown as AclFilter;
    await expect(broker.security.listAcls(filter, signal)).rejects.toMatchObject({ code: "INVALID_REQUEST" });
  }));

test("an older image from a lagging controller does not reach access control", () => {
  const controller = new FakeController();
  let deliver: MetadataListener = () => {};
  const metadata = (listener: MetadataListener) => {
    deliver = listener;
    return controller.follow(listener);
  };
  const aclCounts: number[] = [];
  const onImage = ({ acls }: MetadataImage) => aclCounts.push(acls.size);
  const script = async ({ commit }: Rig) => {
    await commit({ kind: "acl", acl });
    const { image, index } = controller;
    await commit({ kind: "remove-acl", acl });
    deliver(image, index);
    expect(aclCounts.slice(-2)).toEqual([1, 0]);
  };
  return withBroker(machine(), controller, script, {
    cluster: { ...controller.cluster, metadata },
    broker: { onImage },
  });
});
