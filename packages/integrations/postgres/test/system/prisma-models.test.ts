// A handler that writes through the models of Prisma 8, whose statements take another path than its raw SQL.

import { createTables, once, sinkSql } from "@varve/postgres";
import { expect, onTestFinished, test } from "vitest";
import { importPrisma } from "../libraries/prisma.ts";
import { timeout } from "../shop.ts";
import { startSharedServer } from "./server.ts";

const { server, pool } = await startSharedServer();

test.skipIf(server === undefined)(
  "a model's writes commit only if the handler has awaited them",
  { timeout },
  async () => {
    const { defineContract, postgres, postgres15, postgresDriver } = await importPrisma();
    const int4 = { codecId: "pg/int4@1" };
    const contract = defineContract(
      { requiredCapabilities: [...postgres15, ...postgresDriver] },
      ({ field, model }) => ({
        models: { Line: model("Line", { fields: { n: field.column(int4).id() } }).sql({ table: "line" }) },
      }),
    );
    const db = postgres({ contract, url: server.url });
    onTestFinished(() => db.close());
    await createTables(db, sinkSql());
    await pool.query("CREATE TABLE line (n int PRIMARY KEY)");
    const job = (write) => once(db, { idempotencyKey: "a" }, write, { scope: "jobs" });

    const careless = job((tx) => {
      const { Line } = tx.orm.public;
      Line.create({ n: 1 })
        .then(() => Line.create({ n: 2 }))
        .catch(() => {});
    });
    await expect(careless).rejects.toThrow("await every statement");
    expect(await job((tx) => tx.orm.public.Line.create({ n: 3 }))).toBe(true);
    expect((await pool.query("SELECT n FROM line")).rows).toEqual([{ n: 3 }]);
  },
);
