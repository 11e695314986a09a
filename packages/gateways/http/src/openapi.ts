// Serves the OpenAPI description, which is generated from the routes' schemas.

import swagger from "@fastify/swagger";
import { logRecordSchema, problemSchema } from "@varve/rest-api";
import type { FastifyInstance } from "fastify";

/** Sets up the generation of the OpenAPI document. Call it before any route is added. */
export async function registerOpenApi(app: FastifyInstance): Promise<void> {
  for (const [$id, schema] of Object.entries({ Problem: problemSchema, Record: logRecordSchema }))
    app.addSchema({ $id, ...schema });
  await app.register(swagger, {
    openapi: {
      openapi: "3.1.0",
      info: { title: "Varve", version: "1", description: "Any node serves any partition, as the caller's user." },
      components: {
        securitySchemes: {
          password: { type: "http", scheme: "basic" },
          token: { type: "http", scheme: "bearer", bearerFormat: "JWT" },
        },
      },
      // The empty entry stands for a client certificate, a browser's cookie, or no access control.
      security: [{ password: [] }, { token: [] }, {}],
    },
    refResolver: { buildLocalReference: ({ $id }) => String($id) },
  });
  // Relative to this document, so that it also holds below a proxy's path prefix.
  const servers = [{ url: ".." }];
  app.get("/v1/openapi.json", { config: { isPublic: true }, schema: { hide: true } }, async () => ({
    ...app.swagger(),
    servers,
  }));
}
