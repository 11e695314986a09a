// Lets a test on the virtual clock await a client's calls directly.

import type { TestCluster } from "../src/index.ts";

/** Wraps each call on `client`, and on the objects inside it, in `cluster.run`. */
export function running<Client extends object>(cluster: TestCluster, client: Client): Client {
  return new Proxy(client, {
    get(target, name) {
      const member = Reflect.get(target, name);
      if (typeof member === "function") return (...args: unknown[]) => cluster.run(member.apply(target, args));
      return typeof member === "object" && member !== null ? running(cluster, member) : member;
    },
  });
}
