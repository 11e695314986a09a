// The baseline for REST produce: a fastify route that parses a JSON array and stores nothing.

import type { AddressInfo } from "node:net";
import Fastify from "fastify";
import { announce } from "./server-process.ts";

const app = Fastify();
app.post<{ Body: readonly unknown[] }>("/v1/topics/:topic/records", async ({ body }) => ({ records: body.length }));
await app.listen({ host: "127.0.0.1", port: 0 });
announce((app.server.address() as AddressInfo).port);
