// One in-process broker that enforces ACLs, with the Kafka connection of its super user.

import { pbkdf2Sync } from "node:crypto";
import { nodeTcp } from "@varve/runtime/node";
import { startCluster } from "@varve/testing";
import { schemas } from "@varve/transport-kafka";
import { afterAll, expect } from "vitest";
import { connectWire, type WireClient } from "../../support/clients/wire-client.ts";
import { codes } from "./admin-cluster.ts";
import { login } from "./sasl-login.ts";

const password = "test-secret";
export const resourceTypes = { any: 1, topic: 2, group: 3, cluster: 4, transactionalId: 5 };
export const operations = {
  any: 1,
  all: 2,
  read: 3,
  write: 4,
  create: 5,
  delete: 6,
  alter: 7,
  describe: 8,
  describeConfigs: 10,
  alterConfigs: 11,
};

export function aclOf(
  user: string,
  operation: keyof typeof operations,
  type: keyof typeof resourceTypes,
  resourceName = "kafka-cluster",
) {
  const principal = `User:${user}`;
  return {
    principal,
    host: "*",
    permissionType: 3,
    operation: operations[operation],
    resourceType: resourceTypes[type],
    resourceName,
  };
}

export function upsertionOf(name: string, mechanism = 1) {
  const salt = Buffer.from("salt");
  const saltedPassword = pbkdf2Sync(password, salt, 4096, 32 * mechanism, `sha${256 * mechanism}`);
  return { name, mechanism, iterations: 4096, salt, saltedPassword };
}

/** Stops after the tests of the file. */
export async function startGuardedCluster() {
  const cluster = await startCluster({ brokers: 1, kafka: true, superUser: { username: "admin", password } });
  const clients: WireClient[] = [];
  afterAll(async () => {
    for (const client of clients) client[Symbol.dispose]();
    await cluster[Symbol.asyncDispose]();
  });

  async function connect(
    username: string,
    mechanism: "SCRAM-SHA-256" | "SCRAM-SHA-512" = "SCRAM-SHA-256",
  ): Promise<WireClient> {
    const client = await connectWire(nodeTcp, cluster.kafkaBootstrap[0]!);
    clients.push(client);
    expect((await login(client, { mechanism, username, password })).code).toBe("NONE");
    return client;
  }

  const admin = await connect("admin");
  return {
    cluster,
    admin,
    connect,
    /** Creates a user with these ACLs, and logs in. */
    async userWith(name: string, ...creations: object[]): Promise<WireClient> {
      const { results } = await admin.call(schemas.CreateAcls, 3, { creations });
      expect(codes(results)).toEqual(creations.map(() => "NONE"));
      await admin.call(schemas.AlterUserScramCredentials, 0, { upsertions: [upsertionOf(name)] });
      await admin.call(schemas.DescribeUserScramCredentials, 0, {});
      return connect(name);
    },
  };
}
