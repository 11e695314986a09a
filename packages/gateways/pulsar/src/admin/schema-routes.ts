// The routes for a topic's schema.

import { RestError } from "@varve/listener";
import { readInt64 } from "@varve/model";
import { PulsarError } from "../errors.ts";
import type { DatedSchema } from "../schemas.ts";
import { requireAccess } from "../topics.ts";
import { audited, type Call, objectOf, type Routes, wholeNumberOf } from "./call.ts";
import { jsonOfSchema, schemaOfJson } from "./schema-json.ts";
import { alterTopic, placeOf } from "./topic-changes.ts";

const path = "/admin/v2/schemas/*/*/*";

export const schemaRoutes: Routes = {
  [`GET ${path}/schema`]: async (call, ...parts) => jsonOfSchema(found((await liveVersions(call, parts)).at(-1))),

  async [`GET ${path}/schema/*`](call, ...parts) {
    const number = wholeNumberOf(parts[3]!, "the version");
    return jsonOfSchema(found((await call.node.schemas.all(await placeOf(call, parts), call.signal))[number]));
  },

  [`GET ${path}/schemas`]: async (call, ...parts) => ({
    getSchemaResponses: (await liveVersions(call, parts)).map(jsonOfSchema),
  }),

  async [`POST ${path}/schema`](call, ...parts) {
    const place = await placeOf(call, parts);
    requireAccess(call.caller, "write", place);
    const added = call.node.schemas.add(place, schemaOfJson(objectOf(call), place.topic), call.signal);
    return {
      version: { version: readInt64(await audited(call, "register-schema", `topic ${place.topic}`, added), 0) },
    };
  },

  async [`POST ${path}/compatibility`](call, ...parts) {
    const place = await placeOf(call, parts);
    const resultOf = (compatibility: boolean) => ({
      compatibility,
      schemaCompatibilityStrategy: place.config["pulsar.schema.compatibility"],
    });
    try {
      await call.node.schemas.test(place, schemaOfJson(objectOf(call), place.topic), call.signal);
      return resultOf(true);
    } catch (error) {
      if (error instanceof PulsarError && error.code === "IncompatibleSchema") return resultOf(false);
      throw error;
    }
  },

  async [`DELETE ${path}/schema`](call, ...parts) {
    const { topic } = await placeOf(call, parts);
    const { number } = found((await liveVersions(call, parts)).at(-1));
    await alterTopic(call, topic, "pulsar.schema.min.version", number + 1);
    return { version: number };
  },
};

async function liveVersions(call: Call, parts: readonly string[]): Promise<DatedSchema[]> {
  const place = await placeOf(call, parts);
  return (await call.node.schemas.all(place, call.signal)).slice(place.config["pulsar.schema.min.version"]);
}

function found(schema: DatedSchema | undefined): DatedSchema {
  if (schema === undefined) throw new RestError(404, "Schema not found");
  return schema;
}
