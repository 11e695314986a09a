// Connects a command to the cluster, and closes the connection afterwards.

import process from "node:process";
import type { Varve } from "@varve/client";
import { printable } from "../terminal/table.ts";

interface ConnectionContext {
  readonly flags: { readonly bootstrap: string; readonly timeout: number; readonly format?: string; readonly quiet?: boolean };
  readonly say: (line: string) => void;
  readonly signal: AbortSignal;
  /** Set by `produce` and `consume`, which report every outage as text unless --quiet is given. */
  readonly isStreaming?: boolean;
}

/** @throws {ClusterError} NETWORK_EXCEPTION if no broker responds within --timeout. */
export async function withCluster<T>(
  { flags, say, signal, isStreaming }: ConnectionContext,
  work: (varve: Varve) => Promise<T>,
): Promise<T> {
  const { connect } = await import("@varve/client");
  // With --format json, scripts parse the standard error of other commands as JSON.
  const mayWarn = isStreaming || flags.format !== "json" || process.stderr.isTTY === true;
  const warn = () =>
    mayWarn &&
    say(`varve: no response from ${flags.bootstrap} yet; still trying. Is a broker running there? A Kafka port does not work here.`);
  const slow = setTimeout(warn, slowConnectMs);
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
    // Skip the flush: any unsent record was already reported as failed, or the user interrupted.
    await varve.close({ signal: AbortSignal.abort() }).catch(() => undefined);
  }
}

/** The largest request timeout that the client accepts. */
const requestMsMax = 600_000;
/** After this long without a connection, the command says what it is waiting for. */
const slowConnectMs = 1_500;
