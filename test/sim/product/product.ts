// The handle through which clients and events reach the cluster in service, and which an event can point at a successor.

import { type Admin, connect, createClient, type Varve } from "@varve/client";
import { type ServerConfig, supportedFeatureLevels } from "@varve/model";
import { type Clock, Semaphore, sleep } from "@varve/runtime";
import { type Random, type SimNode, type SimPorts, simulationStartMs, type World } from "@varve/sim";
import { type Login, simulatedHashing, superUser } from "../security/plan.ts";
import { Application, type ApplicationHost } from "./application.ts";
import { Costs, type Switch } from "./costs.ts";
import { isExcluded } from "./exclusions.ts";
import { usualBudgetBytes } from "./memory.ts";
import { listenerOf, Site } from "./site.ts";
import type { Client, Workload } from "./workload.ts";

/** A step that takes longer in simulated time has stalled. Faults end well within it. */
export const stepMsMax = 180_000;
/** What clients may need once a cluster is healthy: a request times out, or the session of a killed member ends. */
const recoveryMs = 12_000;
const retryMs = 500;
const pollMs = 100;
const requestTimeoutMs = 10_000;

/** What the clusters of a seed must allow for an event. */
export interface EventNeeds {
  readonly name: string;
  /** The lowest feature level at which it works, if that is above the floor. */
  readonly featureLevel?: number;
  /** Settings for every node of every cluster. */
  readonly config?: Partial<ServerConfig>;
  /** The sizes that a cluster may have, if it must not be small. */
  readonly nodeCounts?: readonly number[];
  /** The memory budget of each broker, if it must not be the usual one. */
  readonly budgetBytes?: number;
}

interface Features {
  readonly workloads: readonly Workload[];
  readonly events: readonly EventNeeds[];
}

export class Product implements ApplicationHost {
  readonly world: World;
  readonly plan: Features;
  readonly costs: Costs = new Costs();
  readonly applications: readonly Application[];
  /** The machine of the events' clients. No fault hits it. */
  readonly operator: SimNode;
  readonly violations: string[] = [];
  /** Every cluster that the seed has had, and those that still run. */
  readonly allSites: Site[] = [];
  readonly sites: Set<Site> = new Set();
  /** The login that the applications use. */
  login: Client["login"];
  /** For new clusters. */
  featureLevelMax: number = supportedFeatureLevels.max;
  isAddingSite = false;
  /** The simulated time in which every process was paused. */
  skippedMs = 0;
  /** The `world.nowMs` of the last injected fault. */
  lastFaultMs: number = Number.NEGATIVE_INFINITY;
  /** Set by the event that injects faults. It stops them until the returned function is called. */
  suspendFaults: () => () => void = () => () => {};
  #site: Site | undefined;
  readonly #admins = new Map<Site, Varve>();
  readonly #operations = new Semaphore(1);
  readonly #successions = new Semaphore(1);

  constructor(world: World, plan: Features) {
    this.world = world;
    this.plan = plan;
    this.operator = world.node("operator");
    this.applications = plan.workloads.map((workload) => new Application(this, workload));
  }

  /** The cluster in service. */
  get site(): Site {
    return this.#site ?? this.allSites[0]!;
  }

  /** The operator's login, which every cluster accepts. */
  get superUser(): Login | undefined {
    return this.plan.events.some(({ config }) => config?.["access.control"] === "enforce") ? superUser : undefined;
  }

  readonly nowMs = (): number => simulationStartMs + this.world.nowMs;

  /** The simulated time, without the skipped. */
  get awakeMs(): number {
    return this.world.nowMs - this.skippedMs;
  }

  sleep(durationMs: number): Promise<void> {
    return sleep(this.operator.ports.clock, durationMs);
  }

  /** Pauses every process, so that each periodic timer fires once for the whole time. */
  skip(durationMs: number): Promise<void> {
    this.skippedMs += durationMs;
    this.costs.declarePause({ fromMs: this.nowMs(), untilMs: this.nowMs() + durationMs });
    for (const node of this.world.nodes) if (node.alive) node.pause(durationMs);
    return new Promise((resolve) => this.world.after(durationMs, resolve));
  }

  /** Records a violation, which fails the seed. */
  report(what: string): void {
    this.violations.push(`at ${this.world.nowMs.toFixed(3)} ms: ${what}`);
  }

  /** Notes a step of an event in the trace. */
  note(step: string): void {
    this.world.trace.event(this.world.nowMs, "step", "", step);
    this.operator.ports.logger.info(step);
  }

  /** Starts an empty cluster, and resolves once it is healthy. */
  async addSite(): Promise<Site> {
    const { world, plan, featureLevelMax } = this;
    const name = String.fromCharCode("a".charCodeAt(0) + this.allSites.length);
    const random = world.random.stream(`site/${name}`);
    const configOf = (host: string): Partial<ServerConfig> => {
      const parts = [
        ...plan.workloads.map((workload) => workload.config?.(host, random.stream(workload.name))),
        ...plan.events.map(({ config }) => config),
      ];
      const routes = parts.flatMap((part) => part?.["gateway.routes"] ?? []);
      return Object.assign({}, ...parts, { "gateway.routes": routes, "feature.level.max": this.featureLevelMax });
    };
    const nodeCounts = plan.events.find((event) => event.nodeCounts !== undefined)?.nodeCounts;
    const budgetBytes = plan.events.find((event) => event.budgetBytes !== undefined)?.budgetBytes ?? usualBudgetBytes;
    const report = (what: string) => this.report(what);
    const site = new Site({ world, name, random, nodeCounts, budgetBytes, configOf, report });
    if (this.allSites.length > 0) site.stopInvariants();
    this.allSites.push(site);
    this.isAddingSite = true;
    await this.awaitHealthy(site);
    await this.until(`${name} is ready`, () => site.image.featureLevel === featureLevelMax);
    this.sites.add(site);
    this.isAddingSite = false;
    return site;
  }

  /** The cluster is lost for good. */
  retire(site: Site): void {
    this.sites.delete(site);
    site.retire();
    void this.#admins
      .get(site)
      ?.close({ signal: AbortSignal.abort() })
      .catch(() => {});
  }

  /** Kills the applications, and declares what that may cost. Call `resumeOn` next. */
  abandon(cost: Omit<Switch, "atMs">): void {
    for (const application of this.applications) application.kill();
    this.costs.declare({ ...cost, atMs: this.nowMs() });
  }

  resumeOn(site: Site): void {
    this.note(`the applications move to ${site.name}`);
    this.#site = site;
    this.costs.declareDelay({ untilMs: this.nowMs() + recoveryMs });
    for (const application of this.applications) application.start();
  }

  /** Declares that all records may wait during `work`, and until the cluster and its clients have recovered from it. */
  async delaying<T>(work: () => Promise<T>): Promise<T> {
    const delay = this.costs.declareDelay({ untilMs: Number.POSITIVE_INFINITY });
    const result = await work();
    const endOnceHealthy = () => {
      const isHealthy = this.site.whyUnhealthy() === undefined && !this.site.servers.some(({ node }) => node.isPaused);
      if (isHealthy) delay.untilMs = this.nowMs() + recoveryMs;
      else this.world.after(pollMs, endOnceHealthy);
    };
    endOnceHealthy();
    return result;
  }

  /** Operators take turns, so that none changes a cluster which is being replaced. */
  operate<T>(work: () => Promise<T>): Promise<T> {
    return this.#operations.run(work);
  }

  /** The events that replace the cluster take turns. */
  succeed<T>(work: () => Promise<T>): Promise<T> {
    return this.#successions.run(work);
  }

  /** Repeats an operator's call until it succeeds. */
  administer<T>(what: string, call: (admin: Admin) => Promise<T>, site: Site = this.site): Promise<T> {
    return this.persist(`${what} on ${site.name}`, async () => {
      const varve = this.#admins.get(site) ?? (await this.connectAs(this.superUser, site));
      this.#admins.set(site, varve);
      return call(varve.admin);
    });
  }

  async connectAs(
    auth: Login | undefined,
    site: Site,
    given: SimPorts = this.operator.ports,
    metadataMaxAgeMs?: number,
    isLazy = false,
  ): Promise<Varve> {
    const ports = { ...given, hashing: simulatedHashing };
    const onWarning = (message: string) => given.logger.warn(message);
    const login = auth && { username: auth.username, password: auth.password };
    const options = { ports, auth: login, requestTimeoutMs, metadataMaxAgeMs, onWarning };
    return isLazy ? createClient(site.bootstrap, options) : connect(site.bootstrap, options);
  }

  /** Connects as the applications do. */
  async connect({ ports, objectStore }: SimNode, random: Random, signal: AbortSignal, isLazy = false): Promise<Client> {
    const { site, login } = this;
    // With the default age, a producer would not use an added partition before the seed ends.
    const varve = await this.connectAs(login, site, ports, random.pick([2_000, undefined]), isLazy);
    const address: Client["address"] = (protocol) => listenerOf(random.pick(site.servers), protocol);
    const operator = { ports: { ...ports, objectStore }, connect: () => this.connectAs(this.superUser, site, ports) };
    return {
      varve,
      ports,
      random,
      signal,
      login,
      operator,
      address,
      connect: () => this.connectAs(login, site, ports),
    };
  }

  /** The topics of the workloads that this event may change. */
  topicsFor(event: EventNeeds): readonly string[] {
    const owners = this.plan.workloads.filter((workload) => !isExcluded(workload, event));
    const isOwned = (topic: string) => owners.some(({ name }) => topic === name || topic.startsWith(`${name}.`));
    return [...this.site.image.topicIds.keys()].filter(isOwned);
  }

  /** @returns a function that names a workload which has not advanced since this call. */
  watchWorkloads(): () => string | undefined {
    const watches = this.applications.map((application) => application.watch());
    return () => watches.map((whyStalled) => whyStalled()).find((why) => why !== undefined);
  }

  awaitProgress(): Promise<void> {
    const whyStalled = this.watchWorkloads();
    return this.until("the workloads advance", () => whyStalled() ?? true);
  }

  /** A fault explains any one failure. @throws the last one if `work` does not succeed within `stepMsMax`. */
  async persist<T>(what: string, work: () => Promise<T>, clock: Clock = this.operator.ports.clock): Promise<T> {
    for (const deadlineMs = this.awakeMs + stepMsMax; ; await sleep(clock, retryMs)) {
      try {
        return await work();
      } catch (error) {
        if (this.awakeMs > deadlineMs) throw new Error(`stalled: ${what}: ${error}`, { cause: error });
      }
    }
  }

  /** @param condition true once it holds; otherwise false, or what is missing. @throws after `stepMsMax`. */
  async until(what: string, condition: () => boolean | string): Promise<void> {
    for (const deadlineMs = this.awakeMs + stepMsMax; ; await this.sleep(pollMs)) {
      const result = condition();
      if (result === true) return;
      if (this.awakeMs > deadlineMs) throw new Error(`stalled until ${what}${result ? `: ${result}` : ""}`);
    }
  }

  /** Resolves when no delay of all partitions is in force. */
  awaitEndOfDelays(): Promise<void> {
    return this.until("the declared delays end", () => this.costs.delayedUntilMs() <= this.nowMs());
  }

  awaitHealthy(site: Site): Promise<void> {
    return this.until(`${site.name} is healthy`, () => site.whyUnhealthy() ?? true);
  }
}
