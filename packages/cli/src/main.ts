#!/usr/bin/env node
// The entry point of `varve`: signals, standard streams and the exit code.
// Static imports may load only Node built-ins; others could start the thread pool before it is
// sized.

import { setMaxListeners } from "node:events";
import { statSync } from "node:fs";
import process from "node:process";
import type { shutdownMessage } from "@varve/local-cluster";
import { packageVersion } from "./package-version.ts";

/**
 * Enlarges libuv's thread pool. fdatasync, cold reads, zlib and DNS share it, and with four threads one slow disk
 * would starve the rest.
 */
process.env.UV_THREADPOOL_SIZE ??= "8";

const argv = process.argv.slice(2);
if (argv.length === 1 && (argv[0] === "--version" || argv[0] === "-V")) {
  process.stdout.write(`${packageVersion()}\n`);
} else {
  // The CommonJS bundle cannot use top-level await.
  void main();
}

async function main(): Promise<void> {
  const [{ run }, { exitCodes }, { Output }, { SignalDebouncer }] = await Promise.all([
    import("./program.ts"),
    import("./failures/exit-codes.ts"),
    import("./terminal/output.ts"),
    import("./signal-debouncer.ts"),
  ]);
  // A closed pipe or full disk behind standard error must not stop a cluster.
  process.stderr.on("error", () => {});
  const interruption = new AbortController();
  // Each of a command's parallel requests listens to it.
  setMaxListeners(0, interruption.signal);
  // Node 20 warns of any signal with over ten listeners, as a broker's have.
  if (Number.parseInt(process.versions.node, 10) < 22) setMaxListeners(0);
  const interruptions = new SignalDebouncer();
  for (const signal of ["SIGINT", "SIGTERM"] as const) {
    process.on(signal, () => {
      if (!interruptions.counts(signal, performance.now())) return;
      // A second signal skips the graceful shutdown.
      if (interruption.signal.aborted) process.exit(exitCodes.interrupted.code);
      interruption.abort(new Error(`interrupted by ${signal}`));
    });
  }
  // Shut down if the parent (`varve up` or the launcher) is killed, which closes the IPC channel.
  process.on("disconnect", () => interruption.abort(new Error("the parent process exited")));
  // Windows has no SIGTERM, so a parent asks over the IPC channel.
  process.on("message", (message) => {
    if (message === ("shutdown" satisfies typeof shutdownMessage))
      interruption.abort(new Error("interrupted by the parent process"));
  });
  const output = new Output(
    process.stdout,
    // A closed pipe, as in `varve consume … | head`, is not a failure.
    () => process.exit(exitCodes.ok.code),
    (error) => {
      process.stderr.write(`varve: standard output: ${error.message}\n`);
      process.exit(exitCodes.failed.code);
    },
  );
  // Output has just called fstat. After a synchronous stat of a pipe, Node 20's `require` stops
  // resolving symlinks until the next stat, and linked libraries do not find their dependencies.
  statSync(process.execPath);
  const environment = new Map(
    Object.entries(process.env).flatMap(([name, text]) => (text === undefined ? [] : [[name, text] as const])),
  );
  const exitCode = await run(argv, {
    output,
    sayRaw: (text) => process.stderr.write(text),
    environment,
    signal: interruption.signal,
  });
  await output.flush();
  process.exit(exitCode);
}
