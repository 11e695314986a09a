// A process of the kill test: `node service.ts relay|sink BOOTSTRAP DATABASE_URL`. It exits when its parent does.

import { createClient } from "@varve/client";
import { defineOutbox, sink } from "@varve/postgres";
import pg from "pg";

const [role, bootstrap, connectionString] = process.argv.slice(2);
const varve = createClient(bootstrap!, { onWarning() {} });
const pool = new pg.Pool({ connectionString });
const onError = (error: Error) => console.log(error.message);
process.stdin.resume().on("end", () => process.exit(1));

if (role === "relay") await defineOutbox({ name: "shop" }).relay(varve, pool, { onError });
else
  await sink(varve, pool, { id: "copier", topics: "orders", timeoutMs: 10_000, onError }, (records, db) =>
    db.query("INSERT INTO copies (customer, n) SELECT * FROM unnest($1::integer[], $2::integer[])", [
      records.map((record) => record.keyText()),
      records.map((record) => record.text()),
    ]),
  );
