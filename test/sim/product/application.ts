// Runs a workload as a process on a machine of its own, which events stop, kill and start against another cluster.

import type { Clock } from "@varve/runtime";
import { Random, type SimNode, type World } from "@varve/sim";
import type { ClientNode } from "../faults/server-faults.ts";
import type { Costs } from "./costs.ts";
import type { Client, Workload, WorkloadRun } from "./workload.ts";

/** What an application uses of `Product`. */
export interface ApplicationHost {
  readonly world: World;
  readonly costs: Costs;
  readonly nowMs: () => number;
  report(what: string): void;
  persist<T>(what: string, work: () => Promise<T>, clock: Clock): Promise<T>;
  connect(node: SimNode, random: Random, signal: AbortSignal, isLazy?: boolean): Promise<Client>;
}

/** The time between two writes of a steady run. */
const steadyPauseMs = 150;

interface Process {
  readonly stopping: AbortController;
  /** Resolves when the process has shut down or is killed. */
  readonly ended: PromiseWithResolvers<void>;
  isWriting: boolean;
}

export class Application implements ClientNode {
  readonly workload: Workload;
  readonly name: string;
  readonly node: SimNode;
  run: WorkloadRun;
  isSetUp = false;
  /** The mean time between two writes. */
  writePauseMs = 500;
  /** Writes that have succeeded, and the error of the last one that failed. */
  writeCount = 0;
  lastError: unknown;
  /** Once set, no process writes. */
  isResting = false;
  readonly #product: ApplicationHost;
  #process: Process | undefined;
  #processCount = 0;
  #runCount = 0;
  #deliveryCount = 0;

  constructor(product: ApplicationHost, workload: Workload) {
    this.#product = product;
    this.workload = workload;
    this.name = `${workload.name}.client`;
    this.node = product.world.node(this.name);
    this.run = this.#newRun();
  }

  get isWriting(): boolean {
    return this.#process?.isWriting === true;
  }

  /** @returns a function that says what has not happened since this call: a write, or a further delivery. */
  watch(): () => string | undefined {
    const { name } = this.workload;
    const [writes, deliveries] = [this.writeCount, this.#deliveryCount];
    return () => {
      if (this.writeCount === writes) return `${name} completes no write; the last error is ${this.lastError}`;
      return deliveries > 0 && this.#deliveryCount === deliveries ? `${name} receives no message` : undefined;
    };
  }

  /** Starts a process against the cluster that is in service. */
  start(): void {
    const process: Process = { stopping: new AbortController(), ended: Promise.withResolvers(), isWriting: false };
    this.#process = process;
    this.#live(process).then(process.ended.resolve, (error: unknown) => {
      if (this.#process === process) this.#product.report(`${this.workload.name}: its client failed: ${error}`);
      process.ended.resolve();
    });
  }

  /** Shuts the process down cleanly. */
  async stop(): Promise<void> {
    const process = this.#process;
    process?.stopping.abort(new Error("the application is shutting down"));
    await process?.ended.promise;
    this.kill();
  }

  kill(): void {
    const process = this.#process;
    this.#process = undefined;
    if (process === undefined) return;
    this.node.kill("process");
    process.ended.resolve();
  }

  replace(): void {
    if (this.#process === undefined || this.#process.stopping.signal.aborted) return;
    this.kill();
    this.start();
  }

  /** Forgets the history. Call it while no process runs, once the resources are removed. */
  reset(): void {
    this.run = this.#newRun();
    this.isSetUp = false;
    this.lastError = undefined;
  }

  #newRun(): WorkloadRun {
    const { costs, world, nowMs } = this.#product;
    const { name } = this.workload;
    const tag = `run${++this.#runCount}`;
    const random = world.random.stream(`workload/${name}/${tag}`);
    return this.workload.start({ name, tag, costs, nowMs, random, onDelivery: () => void this.#deliveryCount++ });
  }

  async #live(process: Process): Promise<void> {
    const product = this.#product;
    const { run, name } = this;
    const { signal } = process.stopping;
    const random = new Random(product.world.seed, `${name}/${++this.#processCount}`);
    const ports = this.node.boot();
    const persist = <T>(what: string, work: () => Promise<T>) => product.persist(`${name} ${what}`, work, ports.clock);
    const client = await persist("connects", () => product.connect(this.node, random, signal, run.connectsLazily));
    if (!this.isSetUp) await persist("creates its resources", () => run.setUp(client));
    this.isSetUp = true;
    await Promise.all([this.#write(process, run, client), signal.aborted ? undefined : run.serve?.(client)]);
    await client.varve.close().catch(() => {});
  }

  async #write(process: Process, run: WorkloadRun, client: Client): Promise<void> {
    const { ports, random, signal } = client;
    const { costs, nowMs } = this.#product;
    while (!signal.aborted && !this.isResting) {
      process.isWriting = true;
      try {
        await run.write(client);
        this.writeCount += 1;
      } catch (error) {
        this.lastError = error;
      }
      process.isWriting = false;
      // No bound applies during a delay of all partitions, so a steady load would only cost CPU time.
      const isSteady = run.isSteady === true && costs.delayedUntilMs() <= nowMs();
      const pauseMs = isSteady ? steadyPauseMs : random.exponential(this.writePauseMs);
      await new Promise<void>((resolve) => ports.clock.setTimer(pauseMs, resolve));
    }
  }
}
