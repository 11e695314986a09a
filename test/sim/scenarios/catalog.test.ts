// The catalog on a cluster: first use, paging, deposed leaders, lost responses and fenced owners.

import type { Catalog, CatalogChange, CatalogTable, CatalogWatchEvent } from "@varve/api";
import { catalogTopicName, type ServerConfig } from "@varve/model";
import { noFaults } from "@varve/sim";
import { expect, test } from "vitest";
import { bothRoles, planServers } from "../server-plans.ts";
import type { SupervisedServer } from "../supervised-server.ts";
import { inPlannedCluster, type SmallCluster, settings } from "./small-world.ts";

const { signal } = new AbortController();
const table: CatalogTable = { name: "things", shardBy: "key", entriesMax: 1_000, bytesMax: 100_000_000 };
const put = (key: string, more = {}): CatalogChange => ({ kind: "put", key, value: Uint8Array.of(1), ...more });
const catalogOf = (server: SupervisedServer): Catalog => server.view!.broker!.catalog;

interface CatalogCluster extends SmallCluster {
  /** Runs `call` as code inside the server. */
  on<T>(server: SupervisedServer, call: (catalog: Catalog) => Promise<T>): Promise<T>;
  /** The leader of the first shard, then the other servers. */
  byRole(): readonly [SupervisedServer, SupervisedServer, SupervisedServer];
  /** Collects the events of a watch. */
  watch(server: SupervisedServer): readonly CatalogWatchEvent[];
}

function inCluster(config: Partial<ServerConfig>, scenario: (cluster: CatalogCluster) => Promise<void>) {
  const own = { ...settings, "catalog.topic.num.partitions": 1, ...config };
  const plans = planServers([bothRoles, bothRoles, bothRoles], "dmFydmUtc21hbGwtd29ybA", () => own);
  return inPlannedCluster(1, plans, noFaults, async (small) => {
    const { world, observer, servers } = small;
    await scenario({
      ...small,
      on: (server, call) => world.run(call(catalogOf(server)), 120_000),
      byRole() {
        const leader = observer.server(observer.topic(catalogTopicName)!.partitions.get(0)!.leader!)!;
        const [second, third] = servers.filter((server) => server !== leader);
        return [leader, second!, third!];
      },
      watch(server) {
        const events: CatalogWatchEvent[] = [];
        void (async () => {
          for await (const event of catalogOf(server).watch(table, "", signal)) events.push(event);
        })();
        return events;
      },
    });
    expect(small.serverErrors).toEqual([]);
  });
}

test("the first write creates the topic, and every node then lists all shards in order", () =>
  inCluster({ "catalog.topic.num.partitions": 4 }, async ({ world, servers, observer, varve, on, watch }) => {
    const [first, second, third] = servers as [SupervisedServer, SupervisedServer, SupervisedServer];
    const events = watch(third);
    expect(await on(first, (catalog) => catalog.get(table, "a", signal))).toBeUndefined();
    expect(await on(second, (catalog) => catalog.list(table, {}, signal))).toEqual({ entries: [], more: false });
    expect(observer.topic(catalogTopicName)).toBeUndefined();
    expect(events).toEqual([{ kind: "reset" }, { kind: "synced" }]);

    // More than may be in flight at once.
    const keys = Array.from({ length: 150 }, (_, at) => `k${at}`);
    await on(first, (catalog) => Promise.all(["j", ...keys].map((key) => catalog.write(table, [put(key)], signal))));
    const listed: string[] = [];
    for (let more = true; more; ) {
      const query = { prefix: "k", after: listed.at(-1), limit: 20 };
      const page = await on(second, (catalog) => catalog.list(table, query, signal));
      listed.push(...page.entries.map(({ key }) => key));
      more = page.more;
    }
    expect(listed).toEqual(keys.toSorted());
    await world.runFor(100);
    expect(events.flatMap((event) => (event.kind === "updates" ? event.updates : []))).toHaveLength(151);

    expect(observer.topic(catalogTopicName)!.partitions.get(3)!.replicas).toHaveLength(3);
    expect(await world.run(varve.admin.listTopics())).toEqual([]);
    await expect(world.run(varve.send(catalogTopicName, { value: "x" }))).rejects.toThrow(/internal topic/);
  }));
