// The schema registry's routes.

import { registryRoutes } from "../../../../packages/gateways/schema-registry/test/tables.ts";
import { avroOf, fillRoute, type Names, type Surface } from "../names.ts";

const register = "POST /subjects/*/versions";

function bodyOf(route: string, names: Names): object | undefined {
  if (route === register)
    return { schema: '["null", "Order"]', references: [{ name: "Order", subject: names.of("schema"), version: 1 }] };
  if (route.startsWith("POST")) return { schema: avroOf("from-shop") };
  if (route.startsWith("PUT")) return route.includes("/mode") ? { mode: "READONLY" } : { compatibility: "NONE" };
  return undefined;
}

export const registry: Surface = {
  name: "registry",
  rows: Object.keys(registryRoutes("")),
  entryOf: (route) => (names) => {
    const subject = () => (route === register ? names.unused("schema") : names.of("schema"));
    const line = fillRoute(route, route.includes("/ids/") ? () => names.handlesOf("schema").id : subject, () => 1);
    const body = bodyOf(route, names);
    return (caller) => caller.http("registry", line, body);
  },
};
