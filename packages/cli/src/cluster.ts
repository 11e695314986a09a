// The connection of a command to its cluster, closed when the command is done.

import process from "node:process";
import type { Varve } from "@varve/client";
import { printable } from "./table.ts";

interface Call {
  readonly flags: { readonly bootstrap: string; readonly timeout: number; readonly format?: string; readonly quiet?: boolean };
  readonly say: (line: string) => void;
  readonly signal: AbortSignal;
  /** Set by `produce` and `consume`, which report every outage as text unless --quiet is given. */
  readonly isStreaming?: boolean;
}

/** @throws {ClusterError} NETWORK_EXCEPTION when no broker answers within --timeout; what `work` throws. */
export async function withCluster<T>({ flags, say, signal, isStreaming }: Call, work: (varve: Varve) => Promise<T>): Promise<T> {
  const { connect } = await import("@varve/client");
  // With --format json, scripts parse the standard error of other commands as JSON.
  const mayTell = isStreaming || flags.format !== "json" || process.stderr.isTTY === true;
  const tell = () => mayTell && say(`varve: no response from ${flags.bootstrap} yet; still trying. Is a broker running there?`);
  const slow = setTimeout(tell, patienceMs);
  let isConnected = false;
  const onUnreachable = (address: string) => {
    if (isStreaming && isConnected && !flags.quiet)
      say(`varve: cannot reach ${printable(address)}; retrying. Is that broker down, or its advertised.listener wrong?`);
  };
  const requestTimeoutMs = Math.min(flags.timeout, requestMsMax);
  const varve = await connect(flags.bootstrap, { requestTimeoutMs, signal, onUnreachable }).finally(() => clearTimeout(slow));
  isConnected = true;
  try {
    return await work(varve);
  } finally {
    // What is unsent now was told as a failure before, or was given up by the person.
    await varve.close({ signal: AbortSignal.abort() }).catch(() => undefined);
  }
}

/** The client's bound. */
const requestMsMax = 600_000;
/** After this long without a connection, the command says what it is waiting for. */
const patienceMs = 1_500;
