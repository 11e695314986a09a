// The routes of bindings. A binding is addressed by its ends and its `properties_key`.

import { argumentsJson, type BindingSpec, bindingDigestOf, type QueueEntry } from "@varve/gateway-exchanges";
import { RestError } from "@varve/listener";
import { type Call, found, type Routes, Status } from "../call.ts";
import type { Fields } from "../fields.ts";
import { checkRange, pageOf, pageParameters, rangeOf } from "../listing.ts";
import { defaultExchangeName } from "./exchanges.ts";

type Binding = BindingSpec & { readonly virtualHost: string };
type Ends = Pick<Binding, "virtualHost" | "source" | "destination" | "destinationKind">;

export const bindingRoutes: Routes = {
  "GET /bindings": listed(allBindings),
  "GET /bindings/*": listed(allBindings),
  "GET /queues/*/*/bindings": listed(({ management }, virtualHost, name) => {
    const queue = found(management.queue(virtualHost, name));
    return [defaultBindingOf(queue), ...management.bindings("destination", queue)];
  }),
  "GET /exchanges/*/*/bindings/source": listed(async ({ management }, virtualHost, name) =>
    name === defaultExchangeName
      ? (await management.list("queue", virtualHost)).map(defaultBindingOf)
      : management.bindings("source", found(management.exchange(virtualHost, name))),
  ),
  "GET /exchanges/*/*/bindings/destination": listed(({ management }, virtualHost, name) =>
    management.bindings("destination", found(management.exchange(virtualHost, name))),
  ),
  ...routesTo("queue"),
  ...routesTo("exchange"),
};

function routesTo(destinationKind: Binding["destinationKind"]): Routes {
  const path = `/bindings/*/e/*/${destinationKind[0]}/*`;
  const between = ({ management }: Call, virtualHost: string, source: string, destination: string) =>
    management
      .bindings("destination", found(management[destinationKind](virtualHost, destination)))
      .filter((binding) => binding.source === source);
  const one = (call: Call, virtualHost: string, source: string, destination: string, key: string) =>
    found(between(call, virtualHost, source, destination).find((binding) => propertiesKeyOf(binding) === key));
  return {
    [`GET ${path}`]: listed(between),
    [`POST ${path}`]: async (call: Call, virtualHost: string, source: string, destination: string) => {
      const binding = await putBinding(call, { virtualHost, source, destination, destinationKind }, call.body);
      return new Status(true, [destination, propertiesKeyOf(binding)].map(encodeURIComponent).join("/"));
    },
    [`GET ${path}/*`]: (...address: Parameters<typeof one>) => bindingJson(one(...address)),
    [`DELETE ${path}/*`]: async (...address: Parameters<typeof one>) => {
      const binding = one(...address);
      await address[0].management.inHost(binding.virtualHost, (session) => session.unbind(binding));
      return new Status();
    },
  };
}

export async function putBinding({ management }: Call, ends: Ends, fields: Fields): Promise<Binding> {
  fields.only("routing_key", "arguments", "source", "destination", "destination_type", "properties_key");
  const binding = { ...ends, routingKey: fields.text("routing_key") ?? "", arguments: fields.arguments };
  await management.inHost(ends.virtualHost, (session) => session.bind(binding));
  return binding;
}

export function destinationKindOf(fields: Fields): Binding["destinationKind"] {
  const kind = fields.required("destination_type");
  if (kind === "queue" || kind === "exchange") return kind;
  throw new RestError(400, "destination_type must be queue or exchange");
}

export function bindingJson(binding: Binding): object {
  const { virtualHost: vhost, source, destination } = binding;
  return {
    vhost,
    source,
    destination,
    destination_type: binding.destinationKind,
    routing_key: binding.routingKey,
    arguments: JSON.parse(argumentsJson(binding.arguments)),
    properties_key: propertiesKeyOf(binding),
  };
}

function listed(
  find: (call: Call, ...segments: string[]) => readonly Binding[] | Promise<readonly Binding[]>,
): Routes[string] {
  return {
    query: pageParameters,
    async handle(call, ...segments) {
      const range = rangeOf(call);
      const bindings = await find(call, ...segments);
      checkRange(range, bindings.length);
      // Nodes keep their copies in different orders, and a client may ask each for a page.
      const keyed = bindings.map(
        (each) =>
          [
            [each.virtualHost, each.source, each.destinationKind, each.destination, propertiesKeyOf(each)].join("\0"),
            each,
          ] as const,
      );
      const page = keyed.sort(([one], [other]) => (one < other ? -1 : 1)).slice(range.skip, range.skip + range.limit);
      return pageOf(
        range,
        page.map(([, binding]) => bindingJson(binding)),
        bindings.length,
        bindings.length,
      );
    },
  };
}

async function allBindings({ management }: Call, virtualHost?: string): Promise<Binding[]> {
  const queues = await management.list("queue", virtualHost);
  return [...queues.map(defaultBindingOf), ...(await management.list("binding", virtualHost))];
}

function defaultBindingOf({ virtualHost, name }: QueueEntry): Binding {
  return { virtualHost, source: "", destination: name, destinationKind: "queue", routingKey: name, arguments: [] };
}

/**
 * Returns RabbitMQ's `properties_key`, which identifies a binding in a URL: the escaped routing key, and after a
 * `~` a suffix that distinguishes its arguments. Never empty.
 */
function propertiesKeyOf(binding: BindingSpec): string {
  const key = encodeURIComponent(binding.routingKey).replaceAll("~", "%7E");
  const digest = bindingDigestOf(binding);
  return digest === "" && key !== "" ? key : `${key}~${digest}`;
}
