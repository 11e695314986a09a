// An operator who balances, throttles, cancels and decommissions during the faults. It checks each
// plan's limits and result; health.ts requires that the last plan ends after the faults.

import type { BalancePreview } from "@varve/api";
import type { BalancePlan, MetadataImage } from "@varve/metadata";
import { ClusterError, type NodeId } from "@varve/model";
import { sleep } from "@varve/runtime";
import type { GrpcCaller } from "@varve/transport-grpc";
import type { WorkloadHost } from "../workload-host.ts";
import type { ClientContext, ClientLoop } from "./client.ts";
import { dial } from "./dial.ts";

const callTimeoutMs = 5_000;
const pauseMs = 3_000;
const throttles = [undefined, 0, 5_000, 100_000];
/** As in the controller's balancing/decisions.ts. */
const movesPerBrokerMax = 8;

type Admin = GrpcCaller["admin"];

export function balancerLoop(host: WorkloadHost): ClientLoop {
  return async (context) => {
    const { shared, random, ports } = context;
    const { topics, timing, servers } = shared.configuration;
    // As for single moves, the checkers assume that a lone replica stays where it is.
    if (servers.length === 1 || topics.some(({ replicationFactor }) => replicationFactor === 1)) return;
    const balancer = new Balancer(host, context);
    while (!shared.isOver()) {
      await sleep(ports.clock, random.exponential(pauseMs));
      const { nowMs } = shared.world;
      const image = host.observer.committed?.image;
      if (image === undefined || nowMs < timing.faultsFromMs || !shared.mayConnect()) continue;
      balancer.check(image);
      await (nowMs < timing.faultsUntilMs - callTimeoutMs ? balancer.operate(image) : balancer.letFinish(image));
    }
  };
}

class Balancer {
  readonly #host: WorkloadHost;
  readonly #context: ClientContext;
  #seen: BalancePlan | undefined;

  constructor(host: WorkloadHost, context: ClientContext) {
    this.#host = host;
    this.#context = context;
  }

  async operate(image: MetadataImage): Promise<void> {
    const { random, shared } = this.#context;
    const throttleBytesPerSecond = random.pick(throttles);
    if (image.balancePlan?.state === "running" && random.chance(0.6)) {
      const change = { cancel: random.chance(0.3), throttleBytesPerSecond };
      return this.#call(change.cancel ? "cancel-balance" : "throttle-balance", (admin, signal) =>
        admin.alterBalance(change, signal),
      );
    }
    const brokers = shared.configuration.servers.filter(({ config }) => config.roles.includes("broker"));
    // Three brokers must stay. A removed broker is not told to delete the logs of deleted topics.
    const mayShrink = brokers.length > 3 && !shared.configuration.topics.some(({ isRecreated }) => isRecreated);
    const decommission = mayShrink && random.chance(0.3) ? [brokers.at(-1)!.config["node.id"]] : [];
    const request = { decommission, validateOnly: false, throttleBytesPerSecond, allowsSharedDomains: true };
    await this.#call(decommission.length === 0 ? "balance" : "decommission", async (admin, signal) =>
      this.#checkPreview(await admin.balanceCluster(request, signal), decommission),
    );
  }

  /** Lifts the throttle. A new replica cannot copy a corrupt log, so that plan is cancelled. */
  async letFinish({ balancePlan: plan, topics }: MetadataImage): Promise<void> {
    if (plan?.state !== "running") return;
    const { shared } = this.#context;
    const cancel = [...topics.values()].some(({ topicId, partitions }) =>
      [...partitions].some(([at, state]) => state.targetReplicas.length > 0 && shared.wasCorrupted(topicId, at)),
    );
    if (cancel || plan.throttleBytesPerSecond > 0)
      await this.#call("finish-balance", (admin, signal) =>
        admin.alterBalance({ cancel, throttleBytesPerSecond: 0 }, signal),
      );
  }

  check({ balancePlan: plan, brokers, retiredBrokers, topics }: MetadataImage): void {
    if (plan === undefined) return;
    const report = (what: string) => this.#host.report(`plan ${plan.planId}: ${what}`);
    const seen = this.#seen?.planId === plan.planId ? this.#seen : undefined;
    this.#seen = plan;
    if (seen !== undefined && plan.movesDone < seen.movesDone) report("its progress went back");
    if (seen !== undefined && seen.state !== "running" && plan.state !== seen.state) report("it ended twice");
    if (plan.state !== "running" && plan.running.length > 0) report("it ended with running moves");
    const incoming = plan.running.flatMap(({ added }) => added);
    if (incoming.some((id) => incoming.filter((other) => other === id).length > movesPerBrokerMax))
      report("a broker receives too many replicas at once");
    for (const [id, { incarnation, directoryId = "" }] of retiredBrokers)
      if (brokers.get(id)?.incarnation === incarnation || brokers.get(id)?.directoryId === directoryId)
        report(`the decommissioned broker ${id} is back`);
    for (const { name, partitions } of topics.values()) {
      for (const [partition, { replicas }] of partitions)
        if (!replicas.every((id) => brokers.has(id))) report(`${name}-${partition} is on a removed broker`);
    }
    if (plan.state === "done" && seen?.state !== "done")
      this.#context.shared.world.trace.count(`operation.${plan.goal}.${plan.movesDone > 0 ? "moved" : "done"}`);
  }

  #checkPreview({ changes }: BalancePreview, decommission: readonly NodeId[]): void {
    const racksOf = (replicas: readonly NodeId[]) => {
      const servers = this.#host.configuration.servers.filter(({ config }) => replicas.includes(config["node.id"]));
      return new Set(servers.map(({ name, config }) => config["broker.rack"] || name)).size;
    };
    for (const { topic, partition, before, after } of changes) {
      const isSound =
        new Set(after).size === before.length &&
        (decommission.length === 0 ? racksOf(after) >= racksOf(before) : !after.includes(decommission[0]!));
      if (!isSound) this.#host.report(`${topic}-${partition} is planned to move from ${before} to ${after}`);
    }
  }

  async #call(what: string, call: (admin: Admin, signal: AbortSignal) => Promise<unknown>): Promise<void> {
    const { shared, random } = this.#context;
    const caller = dial(this.#context, random.pick(shared.configuration.bootstrap), callTimeoutMs);
    let outcome = "ok";
    try {
      await call(caller.admin, new AbortController().signal);
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      outcome = error.code;
    }
    shared.world.trace.count(`operation.${what}.${outcome}`);
    shared.countOperation();
    await caller.close();
  }
}
