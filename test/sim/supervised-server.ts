// Runs the real server on a simulated machine, and restarts it whenever it exits.

import { Gateway } from "@varve/gateway";
import { loadGrpcGateway } from "@varve/gateway-grpc";
import { Mirrors } from "@varve/mirror";
import { CorruptionError, type NodeId, protocolNames, type ServerConfig } from "@varve/model";
import { DiskError, type Ports } from "@varve/runtime";
import { type ExitReason, loadProtocolModules, type RunningServer, type ServerView, startServer } from "@varve/server";
import type { Death, Random, SimNode, SimPorts, World } from "@varve/sim";
import { serveKafka } from "@varve/transport-kafka";
import type { History } from "../support/workload/history.ts";
import type { SyncProof } from "../support/workload/sync-proof.ts";
import { DeferredAppends } from "./deferred-appends.ts";
import type { LossTracker } from "./loss-tracker.ts";
import { simulatedHashing, superUser } from "./security/plan.ts";

type State =
  | { readonly kind: "down" }
  | { readonly kind: "starting"; readonly ports: SimPorts }
  | { readonly kind: "up"; readonly ports: SimPorts; readonly running: RunningServer; readonly sinceMs: number }
  | { readonly kind: "stopping"; readonly running: RunningServer };

export interface ScheduledCrash {
  /** Disk operations until the crash. */
  readonly effectsAhead: number;
  readonly death: Death;
}

export interface SupervisedServerOptions {
  readonly world: World;
  readonly node: SimNode;
  readonly config: ServerConfig;
  readonly writeFilesMax?: number | undefined;
  /** From when a segment gathers its appends. By default none does, since most checkers and faults read the files. */
  readonly busyAppendsMin?: number;
  /** Both bounds of the memory budget, so that its metrics always include buffers. Without it, there is no budget. */
  readonly budgetBytes?: number | undefined;
  readonly history: History;
  readonly random: Random;
  /** Mean delay before a restart. */
  readonly restartMs: number;
  readonly proof: SyncProof | undefined;
  readonly losses: LossTracker;
  /** Whether an injected fault explains this failure. */
  readonly mayFail: (error: unknown, when: "start" | "serving" | "stop") => boolean;
  /** Records a violation. */
  readonly report: (what: string) => void;
}

const protocols = await loadProtocolModules(protocolNames);
const grpcGateway = await loadGrpcGateway();
/** Metrics that count towards path coverage. */
const countedMetrics = [
  "varve_journal_rounds_total",
  "varve_journal_direct_rounds_total",
  "varve_journal_waits_total",
  "varve_follower_fetched_bytes_total",
] as const;
/** Extra backoff after a failed start, whose cause usually persists for a while. */
const failedStartMs = 500;
/** Most simulated batches are far smaller than the default threshold for direct commits. */
const directBytesChoices = [150, 600, 3_000, 98_304];
/** Makes a node with few descriptors pace its commits too, like one with thousands of logs. */
const earlyPacing = { unpacedLogsMax: 4, burstSyncs: 0, burstBytesMin: 8_192 };
const moments = ["before", "torn", "after"] as const;
const noEffect = Number.MAX_SAFE_INTEGER;

export class SupervisedServer {
  #options: SupervisedServerOptions;
  readonly #deferred: DeferredAppends;
  #state: State = { kind: "down" };
  #isRestartPlanned = false;
  #shouldRestart = true;
  #crashes: ScheduledCrash[] = [];
  #stopped: () => void = () => {};
  /** The kind of the most recently scheduled crash. */
  #crashKind: Death = "process";

  constructor(options: SupervisedServerOptions) {
    this.#options = options;
    this.#deferred = new DeferredAppends(options.world, options.node);
  }

  get name(): string {
    return this.#options.node.name;
  }

  get config(): ServerConfig {
    return this.#options.config;
  }

  get nodeId(): NodeId {
    return this.#options.config["node.id"];
  }

  get node(): SimNode {
    return this.#options.node;
  }

  get isBroker(): boolean {
    return this.#options.config.roles.includes("broker");
  }

  get isController(): boolean {
    return this.#options.config.roles.includes("controller");
  }

  /** The server's internal state, while it is up or stopping. */
  get view(): ServerView | undefined {
    return this.#state.kind === "up" || this.#state.kind === "stopping" ? this.#state.running.view : undefined;
  }

  /** Available whenever `view` is. */
  get probes(): RunningServer["probes"] | undefined {
    return this.#state.kind === "up" || this.#state.kind === "stopping" ? this.#state.running.probes : undefined;
  }

  /** A starting process is already running, but has no `view` yet. */
  get isStarting(): boolean {
    return this.#state.kind === "starting";
  }

  get isUp(): boolean {
    return this.#state.kind === "up";
  }

  get upForMs(): number {
    return this.#state.kind === "up" ? this.#options.world.nowMs - this.#state.sinceMs : 0;
  }

  get ports(): SimPorts | undefined {
    return this.#state.kind === "up" ? this.#state.ports : undefined;
  }

  start(): void {
    this.#boot();
  }

  /** Call after every event, to detect that a scheduled crash has happened. */
  watch(): void {
    if (this.#state.kind !== "down" && !this.#options.node.alive) this.#died(this.#crashKind);
  }

  /**
   * Kills the process or cuts the power. A power cut also applies if the process is already dead.
   * @param downMs the delay before the restart; random by default.
   */
  kill(death: Death, downMs?: number): void {
    const { node } = this.#options;
    if (!node.alive && death === "process") return;
    node.kill(death);
    if (this.#state.kind === "down") this.#recordCrash(death);
    else this.#died(death, downMs === undefined ? undefined : () => downMs);
  }

  /** Cuts the power and replaces the disk with an empty one. */
  loseDisk(): void {
    this.kill("power");
    this.#options.node.disk.replace();
    this.#options.losses.recordDiskLost(this.nodeId);
    this.#recordFault("disk-lost");
  }

  /** Schedules a crash `effectsAhead` disk operations from now. */
  scheduleCrash(effectsAhead: number, death: Death): void {
    const { node, random } = this.#options;
    this.#crashKind = death;
    node.disk.dieAt(node.disk.effects + effectsAhead, random.pick(moments), death);
  }

  /** Schedules one crash for each of the next starts. */
  crashNextStarts(crashes: readonly ScheduledCrash[]): void {
    this.#crashes = [...crashes];
  }

  cancelCrashes(): void {
    this.#crashes = [];
    this.#options.node.disk.dieAt(noEffect, "before", "process");
  }

  /** Shuts down cleanly, as on SIGTERM, and then restarts. */
  stop(): void {
    if (this.#state.kind !== "up") return;
    const { running } = this.#state;
    const stopping: State = { kind: "stopping", running };
    this.#state = stopping;
    // The result is ignored if the process crashes while stopping.
    running.stop().then(
      () => {
        if (this.#state === stopping) this.#stoppedClean();
      },
      (error: unknown) => {
        if (this.#state !== stopping) return;
        this.#check("stop", "a stop failed", error);
        this.#exit("failed-stop");
      },
    );
  }

  /** Shuts down cleanly without restarting. */
  stopForGood(stopped: () => void): void {
    this.#shouldRestart = false;
    this.#stopped = stopped;
    this.stop();
  }

  /** Kills the process, which stays down until the returned function is called. */
  holdDown(): () => void {
    this.#shouldRestart = false;
    this.kill("process");
    return () => {
      this.#shouldRestart = true;
      this.#boot();
    };
  }

  /** Cuts the power, and never restarts. */
  retire(): void {
    this.#shouldRestart = false;
    this.kill("power");
  }

  /** The settings apply from the next start. */
  reconfigure(changes: Partial<ServerConfig>): void {
    this.#options = { ...this.#options, config: { ...this.config, ...changes } };
  }

  #boot(): void {
    const { config, node, world, proof, budgetBytes } = this.#options;
    this.#isRestartPlanned = false;
    const ports = node.boot();
    const starting: State = { kind: "starting", ports };
    this.#state = starting;
    const crash = this.#crashes.shift();
    if (crash !== undefined) this.scheduleCrash(crash.effectsAhead, crash.death);
    const hooks = {
      fatal: (reason: ExitReason, error: Error) => this.#fatal(reason, error),
      writeFilesMax: this.#options.writeFilesMax,
      memoryCapacity:
        budgetBytes === undefined ? undefined : () => ({ heapBytes: budgetBytes, totalBytes: budgetBytes }),
      journalTuning: {
        directBytesPerPartitionMin: this.#options.random.stream("journal").pick(directBytesChoices),
        busyAppendsMin: this.#options.busyAppendsMin ?? Number.POSITIVE_INFINITY,
        ...(this.#options.writeFilesMax === undefined ? undefined : earlyPacing),
      },
    };
    const watched: Ports =
      proof === undefined
        ? ports
        : { ...ports, disk: proof.disk(ports.disk, node.name), network: proof.network(ports.network) };
    const isOpen = config["access.control"] === "off";
    // SQS computes digests also without logins.
    const security =
      isOpen && config["sqs.listener"] === ""
        ? undefined
        : { hashing: simulatedHashing, superUserPassword: isOpen ? undefined : superUser.password };
    startServer(
      config,
      {
        ...watched,
        tcp: ports.tcp,
        security,
        objectStore: config["remote.storage.url"] === "" ? undefined : node.objectStore,
        kafkaTransport: { serveKafka },
        gateway: { Gateway },
        grpcGateway,
        mirror: { Mirrors },
        hashing: simulatedHashing,
        protocols,
        loadNetwork: async () => {
          this.#deferred.logsOpened();
          return watched.network;
        },
      },
      hooks,
      new AbortController().signal,
    ).then(
      (running) => {
        if (this.#state !== starting) return;
        world.trace.count(running.startedClean ? "server.started-clean" : "server.recovered");
        this.#state = { kind: "up", ports, running, sinceMs: world.nowMs };
      },
      (error: unknown) => {
        if (this.#state !== starting) return;
        this.#check("start", "a start failed", error);
        world.trace.count(`server.start-failed.${nameOf(error)}`);
        this.#exit("failed-start", () => failedStartMs + this.#drawDownMs());
      },
    );
  }

  #fatal(reason: ExitReason, error: Error): void {
    const { world } = this.#options;
    world.trace.count(`server.exit.${reason}`);
    this.#check("serving", "fatal server error", error);
    this.#exit(`exit-${reason}`);
  }

  #check(when: "start" | "serving" | "stop", what: string, error: unknown): void {
    if (this.#options.mayFail(error, when)) return;
    this.#options.report(`${what}: ${error instanceof Error ? (error.stack ?? error.message) : String(error)}`);
  }

  /** Not recorded as a crash: everything is fsynced, so no loss is allowed. */
  #stoppedClean(): void {
    if (this.#shouldRestart) this.#recordFault("clean-stop");
    this.#options.node.kill("process");
    this.#ended();
  }

  /**
   * The process exits by itself, so the page cache survives. If the file system has stopped, the
   * machine may be rebooted instead.
   */
  #exit(how: string, downMs?: () => number): void {
    const { node, random } = this.#options;
    this.#recordFault(how);
    const death = node.disk.hasStopped && random.chance(0.5) ? "power" : "process";
    node.kill(death);
    this.#died(death, downMs);
  }

  #died(death: Death, downMs?: () => number): void {
    if (death === "process") this.#deferred.processDied(this.view);
    this.#recordCrash(death);
    this.#ended(downMs);
  }

  #ended(downMs: () => number = () => this.#drawDownMs()): void {
    this.#countPaths();
    this.#state = { kind: "down" };
    if (!this.#shouldRestart) return this.#stopped();
    if (this.#isRestartPlanned) return;
    this.#isRestartPlanned = true;
    this.#options.world.after(downMs(), () => {
      if (this.#shouldRestart) this.#boot();
    });
  }

  #drawDownMs(): number {
    return this.#options.random.exponential(this.#options.restartMs);
  }

  /** Adds the exiting process's metrics to the coverage counters. */
  #countPaths(): void {
    if (this.#state.kind !== "up") return;
    const { metrics } = this.#state.ports;
    for (const name of countedMetrics) if (metrics.value(name) > 0) this.#options.world.trace.count(`metric.${name}`);
  }

  #recordCrash(death: Death): void {
    const { losses, proof } = this.#options;
    losses.recordCrash(this.nodeId, death);
    if (death === "power") proof?.powerCut(this.name);
    this.#recordFault(death === "power" ? "power-cut" : "process-death");
  }

  #recordFault(fault: string): void {
    this.#options.history.add("nemesis", "info", { f: "fault", fault, node: this.name });
  }
}

function nameOf(error: unknown): string {
  if (error instanceof DiskError) return error.kind;
  if (error instanceof CorruptionError) return "corruption";
  return error instanceof Error ? error.name : "unknown";
}
