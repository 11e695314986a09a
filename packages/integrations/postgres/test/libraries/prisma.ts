// Prisma 7 and 8. They take 300 MB, so the first test that needs them installs them into a cache.

import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import { Project, root } from "../../../../../test/system/published/project.ts";
import type { Foreign, Library } from "./libraries.ts";

const [version7, version8] = ["7.10.1", "8.0.1"];
/** Turns off Prisma's telemetry, update check and engine download. */
const offline = { CHECKPOINT_DISABLE: "1", DO_NOT_TRACK: "1", PRISMA_SCHEMA_ENGINE_BINARY: "/bin/false" };

const exported = `export { PrismaPg } from "@prisma/adapter-pg";
export { PrismaClient } from "@prisma/client";
export { defineContract, postgres15, postgresDriver } from "@prisma/orm-postgres/contract-builder";
export { default as postgres } from "@prisma/orm-postgres/runtime";
`;

export async function importPrisma(): Promise<Foreign> {
  Object.assign(process.env, offline);
  const directory = join(root, `node_modules/.cache/prisma-${version7}-${version8}`);
  const project = new Project(directory, dirname(process.execPath));
  if (!existsSync(project.path("index.mjs"))) {
    project.write("package.json", "{}");
    const names = ["prisma", "@prisma/client", "@prisma/adapter-pg"].map((name) => `${name}@${version7}`);
    await project.install("--ignore-scripts", ...names, `@prisma/orm-postgres@${version8}`);
    project.write(
      "schema.prisma",
      'generator client {\n  provider = "prisma-client-js"\n}\ndatasource db {\n  provider = "postgresql"\n}\n',
    );
    await project.run("node_modules/.bin/prisma", "generate", "--schema", "schema.prisma");
    project.write("index.mjs", exported);
  }
  return import(pathToFileURL(project.path("index.mjs")).href);
}

export const prismaLibraries: readonly Library[] = [
  {
    name: "Prisma 7",
    async open(connectionString, max) {
      const { PrismaClient, PrismaPg } = await importPrisma();
      const db = new PrismaClient({ adapter: new PrismaPg({ connectionString, max }) });
      return {
        db,
        transaction: (body) => db.$transaction(body, { timeout: 60_000, maxWait: 60_000 }),
        run: async (tx, text) => tx.$executeRawUnsafe(text),
        nest: async (tx, body) => tx.$transaction(body),
        [Symbol.asyncDispose]: () => db.$disconnect(),
      };
    },
  },
  {
    name: "Prisma 8",
    async open(url, max) {
      const { defineContract, postgres, postgres15, postgresDriver } = await importPrisma();
      const requiredCapabilities = [...postgres15, ...postgresDriver];
      const contract = defineContract({ requiredCapabilities }, () => ({ models: {} }));
      const db = postgres({ contract, url, poolOptions: { max } });
      const planOf = (text: string) => db.raw.sql(Object.assign([text], { raw: [text] })).affectedCount();
      return {
        db,
        transaction: (body) => db.transaction(body),
        run: async (tx, text) => tx.execute(planOf(text).build()),
        nest: async (tx, body) => tx.transaction(body),
        [Symbol.asyncDispose]: () => db.close(),
      };
    },
  },
];
