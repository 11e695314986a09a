// Runs one node's process and restarts it after an unexpected exit.

import { NodeProcess, type Program } from "./node-process.ts";
import { type ProcessExit, type RestartDecision, RestartPolicy } from "./restart-policy.ts";

export type NodeEvent =
  | { readonly kind: "started"; readonly pid: number }
  /** A line that the node's process wrote to standard error. */
  | { readonly kind: "line"; readonly text: string }
  | { readonly kind: "message"; readonly value: unknown }
  /** The node has begun to serve. `report` is the first line of its standard output. */
  | { readonly kind: "serving"; readonly pid: number; readonly report: string }
  /**
   * The node's process has ended. `next` says whether it is restarted, and is undefined if the supervisor stopped
   * it.
   */
  | {
      readonly kind: "ended";
      readonly pid: number | undefined;
      readonly end: ProcessExit;
      readonly next: RestartDecision | undefined;
    };

export type NodeState =
  | { readonly kind: "down"; readonly why: string }
  /** The node is backing off before a restart. */
  | { readonly kind: "waiting"; readonly timer: NodeJS.Timeout }
  | { readonly kind: "starting"; readonly process: NodeProcess }
  | { readonly kind: "serving"; readonly process: NodeProcess; readonly sinceMs: number };

export class SupervisedNode {
  readonly #program: Program;
  readonly #args: readonly string[];
  readonly #notify: (event: NodeEvent) => void;
  readonly #policy = new RestartPolicy();
  #state: NodeState = { kind: "down", why: "It has not been started." };
  #shouldRun = false;

  /**
   * Prepares a node for supervision, without starting it.
   * @param notify called after the state has changed.
   */
  constructor(program: Program, args: readonly string[], notify: (event: NodeEvent) => void) {
    this.#program = program;
    this.#args = args;
    this.#notify = notify;
  }

  get state(): NodeState {
    return this.#state;
  }

  get pid(): number | undefined {
    return this.#process?.pid;
  }

  /** Starts a process unless one is running. */
  start(): void {
    this.#shouldRun = true;
    if (this.#process !== undefined) return;
    if (this.#state.kind === "waiting") clearTimeout(this.#state.timer);
    this.#spawn();
  }

  /** Ends the process and disables restarts. */
  stop(how: "graceful" | "kill"): void {
    this.#shouldRun = false;
    if (this.#state.kind === "waiting") {
      clearTimeout(this.#state.timer);
      this.#state = { kind: "down", why: "It was stopped." };
      return;
    }
    if (how === "kill") this.signal("SIGKILL");
    else this.#process?.requestShutdown();
  }

  /** Signals the process. If it exits as a result, it is restarted. */
  signal(signal: NodeJS.Signals): void {
    this.#process?.signal(signal);
  }

  /** Sends JSON to the node's process over its IPC channel. The message is lost if none is running. */
  send(message: object): void {
    this.#process?.send(message);
  }

  get #process(): NodeProcess | undefined {
    return "process" in this.#state ? this.#state.process : undefined;
  }

  #spawn(): void {
    const process = new NodeProcess(this.#program, this.#args, {
      line: (text) => this.#notify({ kind: "line", text }),
      message: (value) => this.#notify({ kind: "message", value }),
      serving: (report) => {
        this.#state = { kind: "serving", process, sinceMs: performance.now() };
        this.#notify({ kind: "serving", pid: process.pid!, report });
      },
      ended: (end) => this.#onExit(process.pid, end),
    });
    this.#state = { kind: "starting", process };
    if (process.pid !== undefined) this.#notify({ kind: "started", pid: process.pid });
  }

  #onExit(pid: number | undefined, end: ProcessExit): void {
    const nowMs = performance.now();
    const servedMs = this.#state.kind === "serving" ? nowMs - this.#state.sinceMs : 0;
    const next = this.#shouldRun ? this.#policy.after(end, servedMs, nowMs) : undefined;
    if (next?.kind === "again") this.#state = { kind: "waiting", timer: setTimeout(() => this.#spawn(), next.pauseMs) };
    else this.#state = { kind: "down", why: next?.why ?? "It was stopped." };
    this.#notify({ kind: "ended", pid, end, next });
  }
}
