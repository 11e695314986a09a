// Spawns a node's process and reports its output and exit.

import { type ChildProcess, spawn } from "node:child_process";
import type { Readable } from "node:stream";
import { requestShutdown } from "./child-shutdown.ts";
import type { ProcessExit } from "./restart-policy.ts";

/** The command that runs a node; the node's own arguments are appended. */
export interface Program {
  readonly file: string;
  readonly args: readonly string[];
  /** The complete environment; nothing is inherited. */
  readonly environment: Readonly<Record<string, string>>;
}

export interface NodeProcessEvents {
  /** Called with each line of the node's standard error, without its newline. */
  line(text: string): void;
  /** Called with the first line of the node's standard output, which signals readiness. */
  serving(report: string): void;
  /** Called with each value that the process sends over its IPC channel. */
  message(value: unknown): void;
  /** Called exactly once when the process has ended, after all other events. */
  ended(end: ProcessExit): void;
}

/** The length above which a line of a node's output may be split. */
const lineCharactersMax = 65_536;

export class NodeProcess {
  readonly #child: ChildProcess;

  /**
   * Spawns a node's process. The child gets its own process group, so Ctrl-C reaches only the supervisor, which
   * orders the shutdown. Its IPC channel closes if the supervisor dies, and `varve server` then exits.
   */
  constructor(program: Program, args: readonly string[], events: NodeProcessEvents) {
    this.#child = spawn(program.file, [...program.args, ...args], {
      stdio: ["ignore", "pipe", "pipe", "ipc"],
      detached: true,
      windowsHide: true,
      env: program.environment,
    });
    let isServing = false;
    readLines(this.#child.stdout!, (text) => {
      if (isServing) return;
      isServing = true;
      events.serving(text);
    });
    readLines(this.#child.stderr!, (text) => events.line(text));
    this.#child.on("message", (value) => events.message(value));
    let failure: string | undefined;
    this.#child.on("error", ({ message }) => {
      failure ??= message;
    });
    // Unlike "exit", "close" fires after all output has been read.
    this.#child.on("close", (code, signal) => {
      if (this.#child.pid === undefined)
        events.ended({ kind: "unstartable", message: failure ?? `${program.file} could not be started` });
      else events.ended(signal === null ? { kind: "exit", code: code ?? 0 } : { kind: "signal", signal });
    });
  }

  /** The process id. Undefined if the process could not be started. */
  get pid(): number | undefined {
    return this.#child.pid;
  }

  /** Sends JSON over the IPC channel. The message is lost if the process is exiting. */
  send(message: object): void {
    this.#child.send(message, () => {});
  }

  /** Asks the process to shut down gracefully. */
  requestShutdown(): void {
    requestShutdown(this.#child);
  }

  /** Sends a signal to the process. Does nothing after its exit, when the pid may have been reused. */
  signal(signal: NodeJS.Signals): void {
    this.#child.kill(signal);
  }
}

function readLines(stream: Readable, onLine: (text: string) => void): void {
  let rest = "";
  stream.setEncoding("utf8");
  stream.on("data", (text: string) => {
    const lines = (rest + text).split("\n");
    rest = lines.pop()!;
    for (const line of lines) onLine(line);
    if (rest.length < lineCharactersMax) return;
    onLine(rest);
    rest = "";
  });
  stream.on("end", () => {
    if (rest !== "") onLine(rest);
  });
}
