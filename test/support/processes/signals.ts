// Lets a test stop `varve` gracefully on Windows too, where SIGTERM is a hard kill.

import type { ChildProcess } from "node:child_process";

/** Append this to the `stdio` of a child that `sendSignal` will stop. */
export const shutdownChannel: readonly "ipc"[] = process.platform === "win32" ? ["ipc"] : [];

/** Sends a signal, or the IPC message that stands for SIGTERM and SIGINT if the child has a `shutdownChannel`. */
export function sendSignal(child: ChildProcess, signal: NodeJS.Signals): void {
  if (child.connected && (signal === "SIGTERM" || signal === "SIGINT")) child.send("shutdown", () => {});
  else child.kill(signal);
}
