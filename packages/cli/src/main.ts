#!/usr/bin/env node
// The `varve` command as a process: signals, standard streams, the exit code. What the words mean is program.ts.
// Nothing but Node's own modules is loaded by what is imported up here: what runs before the first line can start the thread pool.

import { statSync } from "node:fs";
import process from "node:process";
import { packageVersion } from "./package-version.ts";

/** fdatasync, cold reads, zlib and DNS share the pool; libuv's four would let one slow disk starve the rest. */
process.env.UV_THREADPOOL_SIZE ??= "8";

const words = process.argv.slice(2);
if (words.length === 1 && (words[0] === "--version" || words[0] === "-V")) {
  process.stdout.write(`${packageVersion()}\n`);
} else {
  // Not awaited: CommonJS, which it is bundled as, knows no waiting at the top.
  void main();
}

async function main(): Promise<void> {
  const [{ run }, { exitCodes }, { Output }, { Interruptions }] = await Promise.all([
    import("./program.ts"),
    import("./exit-codes.ts"),
    import("./output.ts"),
    import("./interruptions.ts"),
  ]);
  // Nobody reads it, or its disk is full: no reason to end a cluster.
  process.stderr.on("error", () => {});
  const interruption = new AbortController();
  const interruptions = new Interruptions();
  for (const signal of ["SIGINT", "SIGTERM"] as const) {
    process.on(signal, () => {
      if (!interruptions.counts(signal, performance.now())) return;
      // The second one does not wait for anything.
      if (interruption.signal.aborted) process.exit(exitCodes.interrupted.code);
      interruption.abort(new Error(`ended by ${signal}`));
    });
  }
  // Whoever keeps this process up through a channel (`varve up`, the launcher) may be killed, and then cannot end it.
  process.on("disconnect", () => interruption.abort(new Error("ended, for who started it is gone")));
  const output = new Output(
    process.stdout,
    // `varve consume … | head`: the reader has what it wanted, and that is no failure.
    () => process.exit(exitCodes.ok.code),
    (error) => {
      process.stderr.write(`varve: standard output: ${error.message}\n`);
      process.exit(exitCodes.failed.code);
    },
  );
  // Output has just called fstat. After a synchronous stat of a pipe, Node 20's `require` stops
  // resolving symlinks until the next stat, and linked libraries do not find their dependencies.
  statSync(process.execPath);
  const environment = new Map(Object.entries(process.env).flatMap(([name, text]) => (text === undefined ? [] : [[name, text] as const])));
  const exitCode = await run(words, { output, sayRaw: (text) => process.stderr.write(text), environment, signal: interruption.signal });
  await output.flush();
  process.exit(exitCode);
}
