// A child process that collects its output and is killed on disposal.

import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";

export class Subprocess implements AsyncDisposable {
  readonly child: ChildProcessWithoutNullStreams;
  /** Decoded as Latin-1, so that each character is one byte. */
  stdout = "";
  stderr = "";
  /** Resolves with the exit code, or null after a signal. */
  readonly exited: Promise<number | null>;

  constructor(command: string, args: readonly string[], env: NodeJS.ProcessEnv = process.env) {
    this.child = spawn(command, args, { env });
    this.child.stdout.setEncoding("latin1").on("data", (text: string) => (this.stdout += text));
    this.child.stderr.setEncoding("utf8").on("data", (text: string) => (this.stderr += text));
    const logError = (error: Error) => (this.stderr += `${error.message}\n`);
    this.child.on("error", logError);
    this.child.stdin.on("error", logError);
    this.exited = new Promise((resolve) => this.child.once("close", resolve));
  }

  get isRunning(): boolean {
    return this.child.exitCode === null && this.child.signalCode === null;
  }

  /** Closes standard input and resolves with standard output. @throws unless the exit code is 0. */
  async output(): Promise<string> {
    this.child.stdin.end();
    const code = await this.exited;
    if (code !== 0)
      throw new Error(
        `${this.child.spawnargs.join(" ")} exited with ${code}\n${this.stdout.slice(-4000)}${this.stderr}`,
      );
    return this.stdout;
  }

  async stop(signal: NodeJS.Signals): Promise<void> {
    this.child.kill(signal);
    await this.exited;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop("SIGKILL");
  }
}
