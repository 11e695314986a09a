// One process of a node: started, listened to, and sent signals. Whether it is started again is decided elsewhere: see kept-node.ts.

import { type ChildProcess, spawn } from "node:child_process";
import type { Readable } from "node:stream";
import type { End } from "./restart-policy.ts";

/** What is run for each node; a node's own arguments follow. */
export interface Program {
  readonly file: string;
  readonly args: readonly string[];
  /** All of it: nothing is inherited. */
  readonly environment: Readonly<Record<string, string>>;
}

export interface NodeProcessEvents {
  /** One of standard error, without its end. */
  line(text: string): void;
  /** The first line of standard output, which it writes when it serves. */
  serving(report: string): void;
  /** The last call of all, and exactly one. */
  ended(end: End): void;
}

/** What is longer comes in pieces. */
const lineCharactersMax = 65_536;

export class NodeProcess {
  readonly #child: ChildProcess;

  /**
   * It is in a group of its own, so that Ctrl-C in a terminal reaches it through its supervisor alone, in order. It has a channel to this
   * process, which closes when this one ends, however that comes: `varve server` ends then.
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
    let failure: string | undefined;
    this.#child.on("error", ({ message }) => {
      failure ??= message;
    });
    // "close" comes when everything that it wrote has been read.
    this.#child.on("close", (code, signal) => {
      if (this.#child.pid === undefined) events.ended({ kind: "unstartable", message: failure ?? `${program.file} could not be started` });
      else events.ended(signal === null ? { kind: "exit", code: code ?? 0 } : { kind: "signal", signal });
    });
  }

  /** Undefined when it could not be started. */
  get pid(): number | undefined {
    return this.#child.pid;
  }

  /** Nothing once it has ended: the number may be another's by then. */
  signal(signal: NodeJS.Signals): void {
    this.#child.kill(signal);
  }
}

function readLines(stream: Readable, take: (text: string) => void): void {
  let rest = "";
  stream.setEncoding("utf8");
  stream.on("data", (text: string) => {
    const lines = (rest + text).split("\n");
    rest = lines.pop()!;
    for (const line of lines) take(line);
    if (rest.length < lineCharactersMax) return;
    take(rest);
    rest = "";
  });
  stream.on("end", () => {
    if (rest !== "") take(rest);
  });
}
