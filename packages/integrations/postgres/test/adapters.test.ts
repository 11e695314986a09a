// Libraries whose placeholders have no numbers get a value for each placeholder.

import knex from "knex";
import { expect, test } from "vitest";
import { adapterOf } from "../src/database/adapters.ts";

const text = "SELECT $2, $1, $2";
const run = (db) => adapterOf(db).run(db, text, ["a", "b"]);

test("Knex gets the values of repeated and reordered placeholders", async () => {
  const builder = knex({ client: "pg" });
  const db = { whereRaw() {}, raw: async (sql, values) => builder.raw(sql, values).toQuery() };
  expect(await run(db)).toBe("SELECT 'b', 'a', 'b'");
});

test("Prisma 8 gets the values of repeated and reordered placeholders", async () => {
  const sql = (...template) => ({ returnsRow: () => ({ build: () => String.raw(...template) }) });
  expect(await run({ raw: { sql }, query: async (plan) => plan })).toBe("SELECT b, a, b");
});
