// The routes of policies.

import { type PolicyEntry, parsePolicy } from "@varve/gateway-exchanges";
import { type Call, found, type Routes, Status } from "../call.ts";
import type { Fields } from "../fields.ts";

export const policyRoutes: Routes = {
  "GET /policies": async ({ management }: Call) =>
    (await management.hostNames()).flatMap((host) => management.policies.list(host)).map(policyJson),
  "GET /policies/*": ({ management }: Call, virtualHost: string) => {
    const policies = management.policies.list(virtualHost);
    management.virtualHosts.get(virtualHost);
    return policies.map(policyJson);
  },
  "GET /policies/*/*": ({ management }: Call, virtualHost: string, name: string) =>
    policyJson(found(management.policies.list(virtualHost).find((policy) => policy.name === name))),
  "PUT /policies/*/*": async (call: Call, virtualHost: string, name: string) =>
    new Status(await putPolicy(call, virtualHost, name, call.body)),
  "DELETE /policies/*/*": ({ management }: Call, virtualHost: string, name: string) =>
    management.policies.delete(virtualHost, name).then(() => new Status()),
};

/**
 * Creates or replaces a policy.
 * @returns whether the policy is new.
 */
export function putPolicy({ management }: Call, virtualHost: string, name: string, fields: Fields): Promise<boolean> {
  return management.policies.put({
    virtualHost,
    name,
    pattern: fields.only("pattern", "apply-to", "priority", "definition").required("pattern"),
    applyTo: fields.text("apply-to") || "all",
    priority: fields.number("priority", 0),
    definition: parsePolicy(fields.json("definition")) ?? {},
  });
}

export function policyJson({ virtualHost: vhost, name, pattern, applyTo, priority, definition }: PolicyEntry): object {
  return { vhost, name, pattern, "apply-to": applyTo, priority, definition };
}
