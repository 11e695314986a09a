// A fetch session gives no access beyond its user's current ACLs.

import { schemas } from "@varve/transport-kafka";
import { expect, test, vi } from "vitest";
import { topic } from "./admin-cluster.ts";
import { aclOf, startGuardedCluster } from "./guarded-cluster.ts";
import { codeOf } from "./sasl-login.ts";

const { admin, userWith } = await startGuardedCluster();

test("another user cannot use or close a session, and a new denial applies to it", async () => {
  const created = await admin.call(schemas.CreateTopics, 7, { topics: [topic("orders")] });
  const mayRead = (user: string) => aclOf(user, "read", "topic", "orders");
  const [alice, bob] = [await userWith("alice", mayRead("alice")), await userWith("bob", mayRead("bob"))];
  const topics = [{ topicId: created.topics[0]!.topicId, partitions: [{ partitionMaxBytes: 1_000 }] }];
  const { sessionId } = await alice.call(schemas.Fetch, 17, { sessionEpoch: 0, topics });
  let sessionEpoch = 0;
  const next = () => alice.call(schemas.Fetch, 17, { sessionId, sessionEpoch: ++sessionEpoch });

  expect(codeOf(await bob.call(schemas.Fetch, 17, { sessionId, sessionEpoch: 1 }))).toBe("FETCH_SESSION_ID_NOT_FOUND");
  await bob.call(schemas.Fetch, 17, { sessionId, sessionEpoch: -1 });
  expect(await next()).toMatchObject({ errorCode: 0, sessionId, responses: [] });

  await admin.call(schemas.CreateAcls, 3, { creations: [{ ...mayRead("alice"), permissionType: 2 }] });
  await vi.waitFor(async () =>
    expect((await next()).responses.flatMap(({ partitions }) => partitions.map(codeOf))).toEqual([
      "TOPIC_AUTHORIZATION_FAILED",
    ]),
  );
});
