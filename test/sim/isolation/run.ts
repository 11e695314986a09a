// One seed of the isolation test: shop calls every row of every table, and bill must notice nothing.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { connect } from "@varve/client";
import { Random } from "@varve/sim";
import { simulatedHashing, superUser } from "../security/plan.ts";
import { Bystander } from "./bystander.ts";
import { Caller } from "./caller.ts";
import { addresses, type Cluster, startCluster } from "./cluster.ts";
import { callGrpc } from "./grpc-call.ts";
import type { Handles, Surface } from "./names.ts";
import { admit, sharedRights } from "./rights.ts";
import { surfacesOf } from "./surfaces/index.ts";
import { secret, Tenant } from "./tenant.ts";

export interface RunOptions {
  /** Selects rows by their table and name, as in `sqs CreateQueue`. */
  readonly only?: RegExp | undefined;
  /** Gets each call with its outcome. */
  readonly trace?: ((line: string) => void) | undefined;
}

type Row = readonly [Surface, string];

/** Shop's objects pile up and slow the node, so each part of the rows gets a new cluster. */
const rowsPerCluster = 280;

/** Lists each row with its outcomes on shop's own names and on bill's. */
export const outcomesPath = join(import.meta.dirname, "outcomes.tsv");

export function recordedOutcomes(): string[] {
  return readFileSync(outcomesPath, "utf8").trimEnd().split("\n");
}

/** @returns the lines of `outcomes.tsv`. @throws if the tenants are not kept apart. */
export async function runIsolation(seed: number, { only, trace = () => {} }: RunOptions = {}): Promise<string[]> {
  const outcomes: string[] = [];
  let rows: Row[] | undefined;
  do {
    await using cluster = await startCluster(seed);
    rows ??= new Random(seed)
      .shuffle(surfacesOf(cluster).flatMap((surface) => surface.rows.map((row): Row => [surface, row])))
      .filter(([{ name }, row]) => only?.test(`${name} ${row}`) ?? true);
    outcomes.push(...(await cluster.world.run(callRows(cluster, rows.splice(0, rowsPerCluster), trace), 600_000)));
    trace(`the cluster ran for ${Math.round(cluster.world.nowMs)} ms, with the hash ${cluster.world.trace.hash}`);
  } while (rows.length > 0);
  return outcomes.sort();
}

async function callRows(cluster: Cluster, rows: readonly Row[], trace: (line: string) => void): Promise<string[]> {
  const { world } = cluster;
  const [root, shop, bill] = [new Tenant(world, "root"), new Tenant(world, "shop"), new Tenant(world, "bill")];
  const ports = { ...world.node("root").ports, hashing: simulatedHashing };
  const varve = await connect(addresses.grpc!, { ports, auth: superUser, onWarning() {} });
  for (const tenant of [shop, bill]) {
    await admit(varve, tenant);
    await root.http("management", `PUT /api/vhosts/${tenant.name}`, {});
    await root.http("pulsarAdmin", `PUT /admin/v2/tenants/${tenant.name}`, {});
    await root.http("pulsarAdmin", `PUT /admin/v2/namespaces/${tenant.name}/prod`, {});
  }
  await varve.admin.security.createAcls(sharedRights);
  cluster.post = async ({ body }) => {
    shop.inspect(Buffer.from(body).toString());
    return 204;
  };
  const handles: Handles = new Map();
  const bystander = new Bystander(bill, root, handles);
  await bystander.setUp();

  const caller = new Caller(shop, handles, trace);
  const outcomes: string[] = [];
  for (const [surface, row] of rows) {
    const key = `${surface.name}\t${row}`;
    outcomes.push(`${key}\t${await caller.callRow(surface, row, world.random.stream(key))}`);
  }

  await bystander.check();
  for (const right of sharedRights) await varve.admin.security.deleteAcls(right);
  await bystander.publishShared(secret);
  await readOwnTopics(shop);
  if (shop.secretSeen !== undefined) throw new Error(`bill's secret has reached shop: ${shop.secretSeen}`);
  if (bill.secretSeen === undefined) throw new Error("the search for the secret misses it even in bill's own input");
  return outcomes;
}

/** A binding, a subscription or an alias may have copied bill's messages into one of shop's topics. */
async function readOwnTopics(shop: Tenant): Promise<void> {
  const { topics } = await callGrpc(shop, "Admin/ListTopics", { limit: 1_000 });
  const own = topics.map(({ name }) => name).filter((name: string) => name.startsWith("shop"));
  for (const name of own) await shop.http("rest", `GET /v1/topics/${name}/records?from=start`);
}
