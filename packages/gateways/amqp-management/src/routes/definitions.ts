// Exports and imports virtual hosts, policies, exchanges, queues and bindings. `varve amqp import` takes the rest of
// a RabbitMQ export, and reports what it leaves out.

import { rabbitMqVersion } from "@varve/gateway-exchanges";
import { RestError } from "@varve/listener";
import { type Call, type Routes, Status } from "../call.ts";
import type { Fields } from "../fields.ts";
import { listedItemsMax } from "../limits.ts";
import { bindingJson, destinationKindOf, putBinding } from "./bindings.ts";
import { exchangeDefinitionOf, putExchange } from "./exchanges.ts";
import { policyJson, putPolicy } from "./policies.ts";
import { putQueue, queueDefinitionOf } from "./queues.ts";
import { hostJson, putHost } from "./virtual-hosts.ts";

/**
 * The global parameters in exported RabbitMQ definitions that only describe the cluster which the export comes
 * from.
 */
const clusterLabels = ["cluster_name", "cluster_tags", "internal_cluster_id"];

export const definitionRoutes: Routes = {
  "GET /definitions": exportAll,
  "GET /definitions/*": exportAll,
  "POST /definitions": importAll,
  "POST /definitions/*": importAll,
};

/** Exports the definitions that the caller may see, except exclusive queues and those with a server-generated name. */
async function exportAll(call: Call, virtualHost?: string): Promise<object> {
  const { management } = call;
  const hosts = virtualHost === undefined ? await management.hostNames() : [virtualHost];
  const isKept = (queue: { isExclusive: boolean; name: string } | undefined) =>
    queue !== undefined && !queue.isExclusive && !queue.name.startsWith("amq.");
  const exchanges = await management.list("exchange", virtualHost);
  const queues = (await management.list("queue", virtualHost)).filter(isKept);
  const bindings = (await management.list("binding", virtualHost)).filter(
    (binding) =>
      binding.destinationKind === "exchange" || isKept(management.queue(binding.virtualHost, binding.destination)),
  );
  if (hosts.length + exchanges.length + queues.length + bindings.length > listedItemsMax)
    throw new RestError(400, `an export may have ${listedItemsMax} items; export one vhost at a time`);
  return {
    rabbit_version: rabbitMqVersion,
    rabbitmq_version: rabbitMqVersion,
    vhosts: virtualHost === undefined ? hosts.map((host) => hostJson(call, host)) : undefined,
    policies: management.policies.mayList
      ? hosts.flatMap((host) => management.policies.list(host)).map(policyJson)
      : undefined,
    exchanges: exchanges.map(exchangeDefinitionOf),
    queues: queues.map((queue) => queueDefinitionOf(call, queue)),
    bindings: bindings.map(bindingJson),
  };
}

/** Imports RabbitMQ definitions. The import stops at the first error, and keeps what it has created. */
async function importAll(call: Call, onlyHost?: string): Promise<Status> {
  const { body, signal } = call;
  const sections = ["policies", "exchanges", "queues", "bindings", ...(onlyHost === undefined ? ["vhosts"] : [])];
  body.only(...sections, "global_parameters", "rabbit_version", "rabbitmq_version", "product_name", "product_version");
  for (const parameter of body.list("global_parameters")) {
    const name = parameter.required("name");
    if (!clusterLabels.includes(name))
      throw new RestError(400, `the global parameter '${name.slice(0, 100)}' is not supported`);
    call.context.gateway.ignoredOptions.warn("amqp", "global parameter", name);
  }
  const each = async (section: string, put: (virtualHost: string, fields: Fields) => Promise<unknown>) => {
    for (const fields of body.list(section)) {
      signal.throwIfAborted();
      await put(onlyHost ?? fields.required(section === "vhosts" ? "name" : "vhost"), fields);
    }
  };
  await each("vhosts", (host, fields) => putHost(call, host, fields));
  await each("policies", (host, fields) => putPolicy(call, host, fields.required("name"), fields));
  await each("exchanges", (host, fields) => putExchange(call, host, fields.required("name"), fields));
  await each("queues", (host, fields) => putQueue(call, host, fields.required("name"), fields));
  await each("bindings", (virtualHost, fields) => {
    const [source, destination] = [fields.required("source"), fields.required("destination")];
    return putBinding(call, { virtualHost, source, destination, destinationKind: destinationKindOf(fields) }, fields);
  });
  return new Status();
}
