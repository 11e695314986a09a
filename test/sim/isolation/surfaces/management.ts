// RabbitMQ's management API.

import { routes } from "../../../../packages/gateways/amqp-management/test/tables.ts";
import { fillRoute, type Names, type Surface } from "../names.ts";
import { amqpMessageOf } from "../objects.ts";
import { type FieldRules, valueByRule } from "./fields.ts";

const bodies: FieldRules = [
  [/^(GET|DELETE)/, undefined],
  [/publish$/, (names: Names) => amqpMessageOf(names.of("amqp"), "from-shop")],
  [/get$/, { count: 9, ackmode: "ack_requeue_false", encoding: "auto" }],
  [/ \/queues/, { durable: true }],
  [/ \/exchanges/, (names: Names) => ({ type: "direct", arguments: { "alternate-exchange": names.of("exchange") } })],
  [/ \/bindings/, { routing_key: "key" }],
  [/ \/policies/, { pattern: ".*", "apply-to": "queues", definition: { "max-length": 50 } }],
  [/ \/users/, { password: "another-password", tags: "" }],
  [/ \/permissions/, { configure: ".*", write: ".*", read: ".*" }],
  [/ \/vhost-limits/, { value: 0 }],
  [/ \/vhosts/, {}],
  [/ \/definitions/, definitionsOf],
];

function definitionsOf(names: Names): object {
  const [vhost, name] = [names.host, names.unused("amqp")];
  return {
    queues: [{ vhost, name, durable: true }],
    bindings: [{ vhost, source: names.of("exchange"), destination: name, destination_type: "queue", routing_key: "" }],
  };
}

function lineOf(route: string, names: Names): string {
  const [host, user] = [() => names.host, () => names.tenant];
  const named = (kind: "amqp" | "exchange") => () => (route.startsWith("PUT") ? names.unused(kind) : names.of(kind));
  const destination = route.includes("/q/") ? named("amqp") : () => `${names.of("exchange", "destination")}-next`;
  const wildcards = {
    users: [user],
    connections: [route.includes("username") ? user : () => names.handlesOf("connection").name],
    queues: [host, named("amqp")],
    exchanges: [host, named("exchange")],
    bindings: [host, named("exchange"), destination, () => "key"],
    permissions: [host, () => "shop"],
    "vhost-limits": [host, () => "max-queues"],
  };
  return fillRoute(route, ...(wildcards[route.split("/")[1]!] ?? [host, () => "name"])).replace(" ", " /api");
}

export const management: Surface = {
  name: "management",
  rows: Object.keys(routes),
  entryOf: (route) => (names) => {
    const [line, body] = [lineOf(route, names), valueByRule(bodies, route, names)?.[0]];
    return (caller) => caller.http("management", line, body);
  },
  rejections: { "PUT /vhost-limits/*/*": /takes no limits/ },
};
