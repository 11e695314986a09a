// Connects a command to the cluster, and closes the connection afterwards.

import process from "node:process";
import type { Varve } from "@varve/client";
import { printable } from "../terminal/table.ts";
import { withConnectionAdvice } from "./connection-advice.ts";
import { type Credentials, loadCredentials } from "./credentials.ts";
import { resolveTarget, type Target, type TargetContext } from "./target.ts";

interface ConnectionContext extends TargetContext {
  readonly flags: TargetContext["flags"] & {
    readonly timeout: number;
    readonly format?: string;
    readonly quiet?: boolean;
  };
  /** Set by `produce` and `consume`, which report every outage as text unless --quiet is given. */
  readonly isStreaming?: boolean;
  /** The client's rack, which lets it fetch from a replica in the same rack. */
  readonly rack?: string | undefined;
}

/**
 * Caches each command's target cluster and credentials by its flags object, so that a command with several
 * connections prompts once.
 */
const loaded = new WeakMap<object, { readonly target: Target; readonly credentials: Credentials }>();

/**
 * Connects to the cluster, runs `work`, and closes the connection.
 * @throws {ClusterError} NETWORK_EXCEPTION if no broker responds within --timeout.
 * @throws {CommandError} if the login or the TLS handshake fails.
 */
export async function withCluster<T>(context: ConnectionContext, work: (varve: Varve) => Promise<T>): Promise<T> {
  if (!loaded.has(context.flags)) {
    const target = resolveTarget(context);
    loaded.set(context.flags, { target, credentials: await loadCredentials(target, context.signal) });
  }
  const { target, credentials } = loaded.get(context.flags)!;
  try {
    return await withConnection(context, target, credentials, work);
  } catch (error) {
    throw withConnectionAdvice(error, target, credentials);
  }
}

async function withConnection<T>(
  { flags, say, signal, isStreaming, rack, ports }: ConnectionContext,
  { bootstrap }: Target,
  credentials: Credentials,
  work: (varve: Varve) => Promise<T>,
): Promise<T> {
  const { connect } = await import("@varve/client");
  // With --format json, scripts parse the standard error of other commands as JSON.
  const mayWarn = isStreaming || flags.format !== "json" || process.stderr.isTTY === true;
  const warn = () =>
    mayWarn &&
    say(
      `varve: no response from ${bootstrap} yet; still trying. Is a broker running there? An HTTP or Kafka port does not work here.`,
    );
  const slow = setTimeout(warn, slowConnectMs);
  let isConnected = false;
  const onUnreachable = (address: string) => {
    if (isStreaming && isConnected && !flags.quiet)
      say(
        `varve: cannot reach ${printable(address)}; retrying. Is that broker down, or its advertised.listener wrong?`,
      );
  };
  const onWarning = (message: string) => {
    if (mayWarn && isConnected) say(`varve: ${printable(message)}`);
  };
  const requestTimeoutMs = Math.min(flags.timeout, requestMsMax);
  const varve = await connect(bootstrap, {
    ...credentials,
    rack,
    requestTimeoutMs,
    signal,
    onUnreachable,
    onWarning,
    tracing: false,
    ports: ports?.client,
  }).finally(() => clearTimeout(slow));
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
