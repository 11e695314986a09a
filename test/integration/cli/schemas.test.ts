// `varve schema`, and the commands that encode and decode, against a broker without a registry listener.

import { Buffer } from "node:buffer";
import { exec } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { bareEnvironment, varve as program } from "../../support/processes/server-process.ts";
import { stage } from "../../support/processes/stage.ts";

const { directory, server, run } = stage();

function file(name: string, content: string | Buffer): string {
  writeFileSync(join(directory, name), content);
  return join(directory, name);
}

async function shell(script: string): Promise<string> {
  const env = { ...bareEnvironment(), XDG_STATE_HOME: directory, VARVE_BOOTSTRAP: server.address };
  const varve = `varve() { "${process.execPath}" "${program}" "$@"; }`;
  return (await promisify(exec)(`set -e; ${varve}\n${script}`, { cwd: directory, env })).stdout;
}

test("the commands of the guide work, and pipes keep the stored bytes", async () => {
  const guide = readFileSync(new URL("../../../docs/schemas.md", import.meta.url), "utf8");
  expect(await shell(/^```sh\n(.*?)^```$/ms.exec(guide)![1]!)).toMatch(
    /version 1, id 1\n\{"id":"o-1","total":150\}\n.*Replayed 1 record/s,
  );
  const piped = await shell(`varve consume orders --format json --decode | varve produce orders.large -i json
    varve consume orders.large --where 'value.total > 100' | base64`);
  const stored = Buffer.concat([Buffer.from("AAAAAAEGby0xAAAAAADAYkA=", "base64"), Buffer.from("\n")]);
  expect(Buffer.from(piped, "base64")).toEqual(Buffer.concat([stored, stored]));
});

test("a value that does not fit is rejected with its line and field", async () => {
  const path = file("orders.txt", '{"id":"o-2","total":1}\n{"id":"o-3","total":"much"}\n');
  expect(await run(["produce", "orders", path, "--value-schema", "id:1"])).toMatchObject({
    code: 6,
    err: expect.stringContaining("line 2: the value does not fit schema 1: total: expected a number"),
  });
});

test("an incompatible schema exits with 7, and names the field and the rule", async () => {
  const schema = { type: "record", name: "Order", fields: [{ name: "currency", type: "string" }] };
  const path = file("next.json", Buffer.from(`\ufeff${JSON.stringify(schema)}`, "utf16le"));
  for (const command of ["check", "add"]) {
    expect(await run(["schema", command, "orders-value", path])).toMatchObject({
      code: 7,
      out: expect.stringMatching(/level BACKWARD\n {2}Order.currency: .*READER_FIELD_MISSING_DEFAULT_VALUE/),
    });
  }
});

test("references resolve, and a removed subject is listed only on request", async () => {
  file("money.proto", 'syntax = "proto3"; message Money { int64 cents = 1; }');
  file("bill", 'syntax = "proto3"; import "money.proto"; message Bill { Money sum = 1; }');
  const out = await shell(`varve schema add money money.proto
    varve schema add bill bill -r money.proto=money
    varve schema level bill --set FULL
    varve schema rm bill --yes
    varve schema get id:3
    varve schema ls`);
  expect(out).toMatch(/FULL\nbill version 1 soft-deleted\n.*Money sum = 1;.*COMPATIBILITY\nmoney +PROTOBUF/s);
  expect(await run(["schema", "get", "bill"])).toMatchObject({ code: 3 });
});

test("CSV cells take the types of their fields, and an error quotes the cell", async () => {
  const properties = { id: { type: "integer", maximum: 9 }, paid: { type: ["boolean", "null"] } };
  await run(["schema", "add", "rows", file("rows.json", JSON.stringify({ properties })), "--type", "json"]);
  await run(["topic", "create", "rows"]);
  const path = file("rows.csv", "ID,paid\n1,TRUE\n2,\n30,false\n");
  expect(await run(["produce", "rows", path, "-i", "csv", "--value-schema", "rows"])).toMatchObject({
    code: 6,
    err: expect.stringMatching(/line 4: .*id: expected at most 9; the cell is "30"/),
  });
  expect((await run(["consume", "rows", "--decode"])).out).toBe('{"id":1,"paid":true}\n{"id":2,"paid":null}\n');
});
