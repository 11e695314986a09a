// `varve connection ls`: lists the client connections of all brokers.

import { connectionProtocols, listedConnectionsMax } from "@varve/api";
import type { Admin, ConnectionListOptions, ConnectionPage, ListedConnection, UnreachableNode } from "@varve/client";
import { withCluster } from "../../connecting/connection.ts";
import { type Invocation, UsageError } from "../../definition/command.ts";
import type { connectionFlags, formatFlags, timeoutFlags } from "../../definition/flag-tables.ts";
import { age } from "../../terminal/age.ts";
import { counted, grouped, printable, sized, table } from "../../terminal/table.ts";
import type { listFlags } from "./flags.ts";

type Flags = typeof formatFlags & typeof connectionFlags & typeof timeoutFlags & typeof listFlags;

export async function run(invocation: Invocation<Flags>): Promise<number> {
  const { flags, output, say, signal } = invocation;
  const protocol = connectionProtocols.find((name) => name === flags.protocol);
  if (protocol !== flags.protocol) {
    const names = connectionProtocols.join(", ");
    throw new UsageError([`--protocol must be one of ${names}, not ${JSON.stringify(flags.protocol)}`]);
  }
  const options = { protocol, user: flags["of-user"], nodeId: flags.node, clientId: flags["client-id"], signal };
  const { connections, counts, unreachable, next } = await withCluster(invocation, ({ admin }) =>
    readPages(admin, { ...options, after: flags.after }, flags.limit),
  );
  for (const { nodeId, message } of unreachable)
    say(printable(`varve: warning: the connections of node ${nodeId} are missing: ${message}`));
  if (flags.format === "json") {
    output.json({ connections: connections.map(connectionJson), counts, unreachable, next: next ?? null });
    return 0;
  }
  const heads = ["NODE", "PROTOCOL", "ADDRESS", "USER", "CLIENT ID", "AGE", "SUBSCRIPTIONS", "LAG", "RECEIVED", "SENT"];
  if (connections.length > 0) output.print(`${table(heads, connections.map(rowOf))}\n`);
  output.print(countsText(counts));
  if (next !== undefined) say(`listed ${grouped(connections.length)}; raise --limit, or continue with --after ${next}`);
  return 0;
}

/** Reads and joins pages of client connections, up to `limit`. The counts come from the last page. */
async function readPages(admin: Admin, options: ConnectionListOptions, limit: number): Promise<ConnectionPage> {
  const connections: ListedConnection[] = [];
  const unreachable = new Map<number, UnreachableNode>();
  for (let { after } = options; ;) {
    const pageLimit = Math.min(listedConnectionsMax, limit - connections.length);
    const page = await admin.listConnections({ ...options, after, limit: pageLimit });
    connections.push(...page.connections);
    for (const node of page.unreachable) unreachable.set(node.nodeId, node);
    after = page.next;
    if (after === undefined || connections.length >= limit)
      return { ...page, connections, unreachable: [...unreachable.values()] };
  }
}

function connectionJson(connection: ListedConnection): object {
  const { subscriptions = null, receivedBytes = null, sentBytes = null, lag = null } = connection;
  return { ...connection, subscriptions, receivedBytes, sentBytes, lag };
}

function rowOf(connection: ListedConnection): readonly (string | number)[] {
  const { nodeId, protocol, isTls, isWebSocket, address, user, clientId, connectedAtMs, subscriptions } = connection;
  const sizes = [connection.receivedBytes, connection.sentBytes].map((bytes) =>
    bytes === undefined ? "-" : sized(bytes),
  );
  const who = [address, user || "-", clientId || "-"];
  const name = `${protocol}${isWebSocket ? "+ws" : ""}${isTls ? "+tls" : ""}`;
  return [nodeId, name, ...who, age(Date.now() - connectedAtMs), subscriptions ?? "-", connection.lag ?? "-", ...sizes];
}

/** Summarizes connections by protocol, as in `1,204 connections: 1,200 mqtt, 4 grpc`. */
function countsText(counts: ConnectionPage["counts"]): string {
  const entries = Object.entries(counts).sort(([, one], [, other]) => other - one);
  const total = entries.reduce((sum, [, count]) => sum + count, 0);
  if (total === 0) return "no connections";
  const parts = entries.map(([protocol, count]) => `${grouped(count)} ${printable(protocol)}`);
  return `${counted(total, "connection")}: ${parts.join(", ")}`;
}
