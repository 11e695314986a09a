// Holds one gray failure on a healthy cluster, and checks progress and health while it lasts, as
// TigerBeetle's liveness mode does. Then it heals the node, and checks its return.

import type { Varve } from "@varve/client";
import type { BrokerImage } from "@varve/metadata";
import { type NodeId, nodeOfBroker } from "@varve/model";
import { sleep } from "@varve/runtime";
import type { Random, SimPorts, World } from "@varve/sim";
import type { ClusterObserver } from "../cluster-observer.ts";
import { degrade } from "../faults/gray-failures.ts";
import { whyUnhealthy } from "../health.ts";
import { removeAll } from "../product/workloads/resources.ts";
import type { SupervisedServer } from "../supervised-server.ts";
import { Canary, canaryTopic, type Sample, type Stage, stages } from "./canary.ts";
import { setDeadlines } from "./deadlines.ts";
import { whyMisdiagnosed } from "./diagnosis.ts";
import { describeEpisode, drawEpisode, type EpisodePlan } from "./episode-plan.ts";
import { promptMs, readersResumeMs, settledMs, slowdownMax, type Target, targets } from "./targets.ts";

/** Describes what is still missing, or returns undefined. */
type Missing = () => string | undefined | Promise<string | undefined>;

export interface EpisodeHost {
  readonly world: World;
  readonly observer: ClusterObserver;
  /** Added to the time for resuming, if the cluster detects failures later than by default. */
  readonly slackMs: number;
  /** Connects with every right. */
  connect(ports: SimPorts): Promise<Varve>;
  /** @returns a function that names a workload of the seed which has not advanced since this call. */
  watchWorkloads(): Missing;
  report(what: string): void;
}

const baselineMs = 5_000;
/** How long the settled cluster is watched. It covers a relapse of each intermittent fault. */
const watchMs = 12_000;
const healthIntervalMs = 3_000;
/** A gateway's client may pick the sick node several times, and waits for its timeout each time. */
const workloadsMsMax = 90_000;
const secondFailureMs = 20_000;
/** An election, a fencing and the ISR changes each wait for several fsyncs of a slow node that is needed. */
const failoverFsyncs = 25;
const recoveryMsMax = 120_000;
/** Leaderships have returned this long after the ISRs are complete. */
const leadersReturnMs = 8_000;
const pollMs = 250;

/** Requires a healthy cluster of three or more nodes, which no other fault hits meanwhile. */
export async function holdGrayFailure(host: EpisodeHost, random: Random): Promise<void> {
  const plan = drawEpisode(host.observer, host.world.seed, random);
  const ports = host.world.node("canary").boot();
  const episode = new Episode(host, plan, ports, await host.connect(ports));
  await episode.run(random).catch((error: unknown) => episode.problems.push(String(error)));
  if (episode.problems.length > 0) host.report(`${describeEpisode(plan)}: ${episode.problems.join("; ")}`);
}

class Episode {
  readonly problems: string[] = [];
  readonly #host: EpisodeHost;
  readonly #plan: EpisodePlan;
  readonly #target: Target;
  readonly #ports: SimPorts;
  readonly #varve: Varve;
  readonly #canary: Canary;

  constructor(host: EpisodeHost, plan: EpisodePlan, ports: SimPorts, varve: Varve) {
    this.#host = host;
    this.#plan = plan;
    this.#target = targets[plan.failure.kind];
    this.#ports = ports;
    this.#varve = varve;
    this.#canary = new Canary(host.world, varve);
  }

  async run(random: Random): Promise<void> {
    const { world, observer } = this.#host;
    const { failure, victim, assignments, secondVictim, hasTargets } = this.#plan;
    const canary = this.#canary;
    await canary.start(assignments, failure.kind === "large-packets" ? 3_000 : 0);
    const checkDeadlines = failure.kind === "wrong-clock" ? await setDeadlines(this.#varve, assignments) : undefined;
    await this.#require("before the fault", () => canary.whyPending(0, canary.samples[0]!.sentMs + 1));
    await this.#awaitHealthy("before the fault");
    await this.#sleep(baselineMs + random.below(1_000));

    this.#ports.logger.info("a gray failure begins", { what: describeEpisode(this.#plan) });
    using _watch = this.#watchDemotions();
    const heal = degrade({ world, servers: observer.servers }, victim, failure);
    if (hasTargets) await this.#checkWhileSick();
    else await this.#sleep(settledMs).then(() => this.#checkHealth([]));
    if (secondVictim !== undefined) await this.#crash(secondVictim, random);
    this.#ports.logger.info("the gray failure ends");
    heal();
    await this.#checkReturn();

    canary.stopSending();
    this.problems.push(...((await checkDeadlines?.()) ?? []));
    if (canary.failures.length > 0) throw new Error(`${canary.failures.length} times ${canary.failures[0]}`);
    await this.#require("after the fault", () => canary.whyPending(0, this.#nowMs, ["ack"]));
    this.#note(await canary.whyNotStoredOnce());
    await this.#require("after the fault", () => canary.whyPending(0, this.#nowMs));
    await canary.close();
    await removeAll({ varve: this.#varve }, canaryTopic);
    await this.#varve.close();
  }

  async #checkWhileSick(): Promise<void> {
    const { slackMs } = this.#host;
    const { resumeMs } = this.#target;
    const startMs = this.#nowMs;
    const normalMs = this.#canary.medianAckMs(startMs - baselineMs);
    let backlogProblem: string | undefined = "a new consumer has not finished its backlog";
    void this.#canary.readBacklog().then(
      () => (backlogProblem = undefined),
      (error: unknown) => (backlogProblem = `a new consumer failed: ${error}`),
    );
    await this.#sleep(settledMs + slackMs);
    const whyStalled = this.#host.watchWorkloads();
    await this.#watchHealth();
    if (resumeMs === undefined) return;
    this.#note(backlogProblem);
    const { assignments, victim } = this.#plan;
    const isAffected = ({ partition }: Sample) =>
      !this.#isVictimBroker || assignments[partition]!.includes(victim.nodeId);
    const medianMs = this.#canary.medianAckMs(startMs + settledMs + slackMs, isAffected);
    if (medianMs > slowdownMax * normalMs)
      this.#note(`the median ack takes ${medianMs.toFixed(1)} ms instead of ${normalMs.toFixed(1)} ms`);
    for (const stage of stages) {
      const withinMs = stage === "ack" ? resumeMs : Math.max(resumeMs, readersResumeMs);
      this.#checkWaits("the fault", stage, startMs, withinMs + slackMs);
    }
    if (this.problems.length === 0) this.#note(await this.#poll(whyStalled, workloadsMsMax));
  }

  async #watchHealth(): Promise<void> {
    // Only brokers are compared with each other.
    const kinds = this.#isVictimBroker ? this.#target.findings : [];
    for (const untilMs = this.#nowMs + watchMs; this.#nowMs < untilMs; await this.#sleep(healthIntervalMs))
      if (this.problems.length === 0) await this.#checkHealth(kinds);
  }

  async #checkHealth(kinds: readonly string[]): Promise<void> {
    this.#note(whyMisdiagnosed(await this.#varve.admin.describeHealth(), this.#suspects, kinds));
  }

  /** Notes the first demotion of a healthy node, which is likeliest as the fault begins or ends. */
  #watchDemotions(): Disposable {
    const { world, observer } = this.#host;
    const secondId = this.#plan.secondVictim?.nodeId;
    const allowed = [...this.#suspects, secondId];
    // Probes to the second victim fail, and failing links are blamed on all brokers of a node.
    const sharesFailingLinks = ({ id, demotion }: BrokerImage) =>
      demotion?.cause === "link" && secondId !== undefined && nodeOfBroker(id) === nodeOfBroker(secondId);
    const look = () => {
      const brokers = [...observer.committed!.image.brokers.values()];
      const wrong = brokers.find((one) => one.demotion && !allowed.includes(one.id) && !sharesFailingLinks(one));
      if (wrong === undefined) timer = world.after(pollMs, look);
      else this.#note(`the healthy node ${wrong.id} is demoted at ${this.#nowMs} ms: ${wrong.demotion!.evidence}`);
    };
    let timer = world.after(pollMs, look);
    return { [Symbol.dispose]: () => timer.cancel() };
  }

  /** A demoted node must return to the ISRs that need it, if it can replicate at all. */
  async #crash(server: SupervisedServer, random: Random): Promise<void> {
    const { failure, hasTargets } = this.#plan;
    const downMs =
      secondFailureMs + this.#host.slackMs + failoverFsyncs * (failure.kind === "slow-fsync" ? failure.delayMs! : 0);
    this.#ports.logger.info("a second node fails", { node: server.name });
    this.#host.world.trace.count("fault.gray.second-failure");
    server.kill(random.pick(["process", "power"] as const), downMs);
    const startMs = this.#nowMs;
    await this.#sleep(downMs);
    if (!hasTargets || !this.#target.canReplicate) return;
    const pending = this.#canary.whyPending(startMs, startMs + downMs / 2, ["ack"]);
    this.#note(pending && `while ${server.name} is down too: ${pending}`);
  }

  async #checkReturn(): Promise<void> {
    const { secondVictim, hasTargets } = this.#plan;
    const healedMs = this.#nowMs;
    await this.#awaitHealthy("after the fault");
    const wasPrompt = hasTargets && secondVictim === undefined && this.#target.resumeMs !== undefined;
    if (!wasPrompt || this.problems.length > 0) return;
    await this.#sleep(leadersReturnMs);
    for (const stage of stages) this.#checkWaits("the healing", stage, healedMs, 0);
  }

  /** Checks that records reach `stage` promptly, from `withinMs` after `startMs` until now. */
  #checkWaits(event: string, stage: Stage, startMs: number, withinMs: number): void {
    const canary = this.#canary;
    // An earlier job may have been locked through the sick node, and then waits for its lock to expire.
    const late = canary.between(stage === "job" ? startMs + withinMs : startMs, this.#nowMs).find((sample) => {
      return canary.waitMs(sample, stage) > Math.max(promptMs, startMs + withinMs - sample.sentMs);
    });
    if (late === undefined) return;
    const seconds = (durationMs: number) => `${(durationMs / 1_000).toFixed(1)} s`;
    const wait = `${late.reachedMs[stage] === undefined ? "over " : ""}${seconds(canary.waitMs(late, stage))}`;
    this.#note(
      `${stage} of partition ${late.partition} waits ${wait}, from ${seconds(late.sentMs - startMs)} after ${event}`,
    );
  }

  #awaitHealthy(when: string): Promise<void> {
    return this.#require(
      when,
      async () =>
        whyUnhealthy(this.#host.observer, () => false) ?? whyMisdiagnosed(await this.#varve.admin.describeHealth()),
    );
  }

  /** @throws if something is still missing after `recoveryMsMax`. */
  async #require(when: string, missing: Missing): Promise<void> {
    const found = await this.#poll(missing, recoveryMsMax);
    if (found !== undefined) throw new Error(`${when}: ${found}`);
  }

  /** @returns what is still missing after `withinMs`. */
  async #poll(missing: Missing, withinMs: number): Promise<string | undefined> {
    for (const deadlineMs = this.#nowMs + withinMs; ; await this.#sleep(pollMs)) {
      const found = await missing();
      if (found === undefined || this.#nowMs >= deadlineMs) return found;
    }
  }

  #note(problem: string | undefined): void {
    if (problem !== undefined) this.problems.push(problem);
  }

  #sleep(durationMs: number): Promise<void> {
    return sleep(this.#ports.clock, durationMs);
  }

  /**
   * The brokers that may be blamed: the sick one, or both ends of a cut link. The brokers of one node share
   * its network, although each has a simulated machine, so a failing link counts against them all.
   */
  get #suspects(): readonly NodeId[] {
    const { failure, victim } = this.#plan;
    const sick = [victim.nodeId, ...(failure.kind === "cut-link" ? [failure.peer.nodeId] : [])];
    if (!targets[failure.kind].findings.includes("node-link")) return sick;
    const nodes = sick.map(nodeOfBroker);
    return this.#host.observer.servers.map(({ nodeId }) => nodeId).filter((id) => nodes.includes(nodeOfBroker(id)));
  }

  get #isVictimBroker(): boolean {
    return this.#plan.assignments.flat().includes(this.#plan.victim.nodeId);
  }

  get #nowMs(): number {
    return this.#host.world.nowMs;
  }
}
