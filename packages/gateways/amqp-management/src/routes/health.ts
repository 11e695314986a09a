// RabbitMQ's health checks, which probes and monitors call.

import { nodeNameOf } from "@varve/gateway-exchanges";
import { RestError } from "@varve/listener";
import type { NodeId } from "@varve/model";
import { type Call, FailedCheck, type Routes } from "../call.ts";
import { publish } from "./messages.ts";

const ok = { status: "ok" };

export const healthRoutes: Routes = {
  "GET /health/checks/alarms": (call: Call) => checkAlarms(call, undefined),
  "GET /health/checks/local-alarms": (call: Call) => checkAlarms(call, call.context.gateway.nodeId),
  // A request reaches its route only on a node that is not fenced and knows the declarations.
  "GET /health/checks/virtual-hosts": () => ok,
  "GET /health/checks/is-in-service": () => ok,
  "GET /health/checks/ready-to-serve-clients": () => ok,
  "GET /aliveness-test/*": checkAliveness,
};

/** Runs the alarms health check. A full disk is Varve's only alarm. The caller needs `describe` on the cluster. */
async function checkAlarms({ context, session, signal }: Call, onlyNode: NodeId | undefined): Promise<object> {
  using lease = await context.gateway.acquire(session.principal, signal);
  const { findings = [] } = await lease.varve.admin.describeHealth({ signal });
  const alarms = findings
    .filter(({ kind, brokerId }) => kind === "disk-full" && brokerId === (onlyNode ?? brokerId))
    .map(({ brokerId }) => ({ node: nodeNameOf(brokerId), resource: "disk" }));
  return alarms.length === 0 ? ok : new FailedCheck({ status: "failed", reason: "a disk is full", alarms });
}

/** Runs the aliveness health check: passes a message through an exclusive queue, which leaves nothing behind. */
function checkAliveness({ management }: Call, virtualHost: string): Promise<object> {
  return management.inHost(virtualHost, async (session) => {
    const flags = { isDurable: false, isExclusive: true, isAutoDelete: false };
    const { name } = await session.declareQueue({ name: "", arguments: [], ...flags });
    await publish(session, { exchange: "", routingKey: name, body: new Uint8Array(), properties: {}, headers: [] });
    const found = await session.get(name);
    if (found === undefined) throw new RestError(503, "the test message has not arrived");
    found.delivery.settle("accept");
    return ok;
  });
}
