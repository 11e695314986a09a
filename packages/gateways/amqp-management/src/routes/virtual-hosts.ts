// The routes of virtual hosts.

import { RestError } from "@varve/listener";
import { type Call, type Routes, Status } from "../call.ts";
import type { Fields } from "../fields.ts";
import { listingParameters, listNamed } from "../listing.ts";
import { revokePermissions } from "./users.ts";

export const hostRoutes: Routes = {
  "GET /vhosts": {
    query: listingParameters,
    async handle(call) {
      const hosts = (await call.management.hostNames()).map((name) => ({ virtualHost: name, name }));
      return listNamed(call, hosts, (page) => page.map(({ name }) => hostJson(call, name)));
    },
  },
  "GET /vhosts/*": hostJson,
  "PUT /vhosts/*": async (call: Call, name: string) => new Status(await putHost(call, name, call.body)),
  "DELETE /vhosts/*": (call: Call, name: string) =>
    call.management.virtualHosts
      .delete(name, (otherTopics) => revokePermissions(call, name, otherTopics))
      .then(() => new Status()),
  // No virtual host has limits. Terraform reads them with each host, and takes a 404 for a deleted host.
  "GET /vhost-limits": () => [],
  "GET /vhost-limits/*": ({ management }: Call, name: string) => {
    management.virtualHosts.get(name);
    return [];
  },
  "PUT /vhost-limits/*/*": ({ management }: Call, name: string) => {
    management.virtualHosts.get(name);
    throw new RestError(400, "a virtual host takes no limits; give its users quotas");
  },
  "DELETE /vhost-limits/*/*": ({ management }: Call, name: string) => {
    management.virtualHosts.get(name);
    return new Status();
  },
};

export function hostJson({ management }: Call, name: string): object {
  const { description, tags, defaultQueueType } = management.virtualHosts.get(name);
  return { name, description, tags, default_queue_type: defaultQueueType, tracing: false };
}

/**
 * Creates a virtual host.
 * @returns whether it is new.
 */
export function putHost({ management }: Call, name: string, fields: Fields): Promise<boolean> {
  const type = fields.only("description", "tags", "default_queue_type").text("default_queue_type") || undefined;
  if (type !== undefined && type !== "classic" && type !== "quorum" && type !== "undefined")
    throw new RestError(400, "default_queue_type must be classic or quorum");
  const defaultQueueType = type === "undefined" ? "classic" : type;
  return management.virtualHosts.put(name, {
    description: fields.text("description"),
    tags: fields.words("tags"),
    defaultQueueType,
  });
}
