// An in-process cluster in virtual time, with users that have only the ACLs a test grants them.

import type { AclOperation, AclResourceType, Varve } from "@varve/client";
import { startCluster, type TestCluster } from "@varve/testing";

export interface UserCluster extends AsyncDisposable {
  readonly cluster: TestCluster;
  /** Connected as the super user. */
  readonly root: Varve;
  run<T>(promise: Promise<T>): Promise<T>;
  nowMs(): number;
  /** What `promise` rejects with, which must take less than two seconds of virtual time. */
  failure(promise: Promise<unknown>): Promise<unknown>;
  allow(user: string, operation: AclOperation, resourceType: AclResourceType, resourceName: string): Promise<void>;
  /** Creates the user, and connects as it. */
  user(name: string): Promise<Varve>;
}

export const password = "secret";

export async function startUserCluster(topics: Readonly<Record<string, number>>, brokers = 1): Promise<UserCluster> {
  const superUser = { username: "root", password };
  const cluster = await startCluster({
    brokers,
    clock: "virtual",
    superUser,
    config: { "offsets.topic.num.partitions": 1 },
  });
  const root = await cluster.connect();
  const run = <T>(promise: Promise<T>) => cluster.run(promise);
  await run(root.admin.createTopics(Object.entries(topics).map(([name, partitions]) => ({ name, partitions }))));
  return {
    cluster,
    root,
    run,
    nowMs: () => root.raw.ports.clock.monotonicMs(),
    failure(promise) {
      const late = new Promise((resolve) => root.raw.ports.clock.setTimer(2_000, () => resolve("still pending")));
      const outcome = promise.then(
        () => "succeeded",
        (error: unknown) => error,
      );
      return run(Promise.race([outcome, late]));
    },
    allow: (user, operation, resourceType, resourceName) =>
      run(root.admin.security.createAcls([{ principal: `User:${user}`, operation, resourceType, resourceName }])),
    async user(username) {
      await run(root.admin.security.createUser(username, password));
      return cluster.connect({ auth: { username, password } });
    },
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  };
}
