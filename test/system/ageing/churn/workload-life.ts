// One run of a workload on real nodes: a new user and a new client create, use, check and remove its resources.

import { setTimeout as delay } from "node:timers/promises";
import { connect, type Varve } from "@varve/client";
import { ClusterError } from "@varve/model";
import { nodeTcp } from "@varve/runtime/node";
import type { Random } from "@varve/sim";
import { Costs } from "../../../sim/product/costs.ts";
import { applicationAcls } from "../../../sim/product/events/access-control.ts";
import type { Client, Workload } from "../../../sim/product/workload.ts";
import { addressesOf, type NodeSettings } from "../../workload-settings.ts";

export interface ChurnCluster {
  readonly nodes: readonly NodeSettings[];
  /** The super user's client, which lasts for the whole churn. */
  readonly resident: Varve;
  readonly random: Random;
}

const stepMsMax = 600_000;
const retryMs = 1_000;

/** A busy machine explains any one failure. @throws the last one after `stepMsMax`. */
export async function persist<T>(what: string, work: () => Promise<T>): Promise<T> {
  for (const deadlineMs = performance.now() + stepMsMax; ; await delay(retryMs)) {
    try {
      return await work();
    } catch (cause) {
      if (performance.now() > deadlineMs) throw new Error(`stalled: ${what}: ${cause}`, { cause });
    }
  }
}

/** For the error of a retry whose earlier attempt has taken effect. */
const ignoring = (code: string) => (error: unknown) => {
  if (!(error instanceof ClusterError) || error.code !== code) throw error;
};

/** @throws if a step stalls, or the workload's guarantee is broken. */
export async function live(
  { nodes, resident, random }: ChurnCluster,
  workload: Workload,
  round: number,
): Promise<void> {
  const username = `${workload.name}-round${round}`;
  // A route names its topic for the node's lifetime, so that topic is created again under the same name.
  const name = workload.config?.("", random)["gateway.routes"] === undefined ? username : workload.name;
  const step = <T>(what: string, work: () => Promise<T>) => persist(`${username} ${what}`, work);
  const { security } = resident.admin;
  const auth = { username, password: `${username}-password` };
  await step("is created", () => security.createUser(username, auth.password).catch(ignoring("DUPLICATE_RESOURCE")));
  await step("gets its ACLs", () => security.createAcls(applicationAcls(username)));
  const login = { ...auth, accessKey: await step("gets a key", () => security.createAccessKey(username)) };

  const bootstrap = nodes.map(({ listener }) => listener!);
  const varve = await step("connects", () => connect(bootstrap, { auth, onWarning() {} }));
  const clientOf = (varve: Varve, signal: AbortSignal, reached = nodes): Client => {
    const ports = { ...varve.raw.ports, tcp: nodeTcp };
    return { varve, ports, random, signal, login, address: addressesOf(reached, random) };
  };
  const stopping = new AbortController();
  const client = clientOf(varve, stopping.signal);
  const run = workload.start({ name, tag: `round${round}`, costs: new Costs(), random, nowMs: Date.now });
  await step("creates its resources", () => run.setUp(client));
  const use = async () => {
    for (const [at, node] of nodes.entries())
      await step("writes", () => run.write(clientOf(at === 0 ? resident : varve, stopping.signal, [node])));
    await step("finishes", async () => run.finish?.(client));
    await step(`checks that ${workload.guarantee}`, async () => {
      const problems = await run.check(client);
      if (problems.length > 0) throw new Error(problems.join("; "));
    });
    stopping.abort(new Error("the application is shutting down"));
  };
  await Promise.all([run.serve?.(client), use()]);
  await varve.close();

  const remover = clientOf(resident, new AbortController().signal);
  await step("unsubscribes", async () => run.unsubscribe?.(remover));
  await step("removes its resources", () => run.remove(remover));
  await step("loses its ACLs", () => security.deleteAcls({ principal: `User:${username}` }));
  await step("is deleted", () => security.deleteUser(username).catch(ignoring("RESOURCE_NOT_FOUND")));
}
