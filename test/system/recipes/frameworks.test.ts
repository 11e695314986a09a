// The packed libraries in projects of NestJS and Next.js, and with each database library. These are installed here,
// so that a clone does not need them.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import pg from "pg";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { patiently, startSite } from "../../support/backup/site.ts";
import { examplesOf } from "../../support/examples.ts";
import { hasPostgres, PostgresServer } from "../../support/processes/postgres.ts";
import { freeAddresses } from "../../support/processes/versioned-node.ts";
import { Project, pack } from "../published/project.ts";
import { runTest, writePage } from "./recipes.ts";

const timeout = 900_000;
const directory = mkdtempSync(join(tmpdir(), "varve-frameworks-"));
/** Environment variables that turn off Next.js's telemetry, and Prisma's update check and engine download. */
const offline = { NEXT_TELEMETRY_DISABLED: "1", CHECKPOINT_DISABLE: "1", PRISMA_SCHEMA_ENGINE_BINARY: "/bin/false" };
const projectAt = (name: string) => new Project(join(directory, name), dirname(process.execPath), offline);
const zod = "zod@4.7.4";
const tools = projectAt("tools");
let packed: readonly string[];
const tarballs = (...names: string[]) => packed.filter((path) => names.includes(basename(path).split("-")[1]!));

beforeAll(async () => {
  packed = await pack(tools);
}, timeout);
afterAll(() => rmSync(directory, { recursive: true, force: true }), timeout);

/** Starts a Node program of the project, which is killed when the test ends. */
function start(project: Project, args: readonly string[], variables: Record<string, string>) {
  const env = { ...process.env, ...offline, ...variables };
  const child = spawn(process.execPath, args, { cwd: project.directory, env, stdio: ["ignore", "pipe", "inherit"] });
  onTestFinished(() => void child.kill("SIGKILL"));
  let output = "";
  child.stdout.on("data", (text) => {
    output += text;
  });
  return { child, until: (text: string) => expect.poll(() => output, patiently).toContain(text) };
}

test.for(["esm", "cjs"])("the NestJS guide works in `nest new --type %s`", { timeout }, async (type) => {
  await tools.install("--ignore-scripts", "@nestjs/cli@12.1.0");
  const flags = ["--skip-git", "--skip-install", "--skip-skills", "--no-observe", "--no-interactive"];
  await tools.run("node_modules/.bin/nest", "new", type, "--type", type, "--package-manager", "npm", ...flags);
  const project = projectAt(`tools/${type}`);
  // The guide runs no linter, and the template's is not pinned, so its newest release may not install.
  await project.run("npm", "pkg", "delete", "devDependencies.oxlint", "devDependencies.oxlint-tsgolint");
  await project.install("--ignore-scripts", zod, ...tarballs("client", "nestjs", "testing"));
  const adapt = (text: string) => (type === "cjs" ? text.replaceAll('.js";', '";') : text);
  writePage(project, "nestjs", "src/", adapt);
  // The first part of the guide must work without @varve/postgres.
  rmSync(project.path("src/shop"), { recursive: true });
  const listen = 'app.enableShutdownHooks();\nawait app.listen(process.env.PORT ?? 0, "127.0.0.1");';
  project.write(
    "src/main.ts",
    readFileSync(project.path("src/main.ts"), "utf8").replace(/await app\.listen\(.*/, listen),
  );
  await project.run("npm", "test", "--", "mail.service");
  await project.run("npm", "run", "build");

  const site = await startSite();
  await site.admin.createTopic({ name: "orders" });
  await site.varve.send("orders", { value: '{"email":"ada@example.com"}' });
  const { child, until } = start(project, ["dist/main.js"], { VARVE_BOOTSTRAP: site.address });
  await until("mailed ada@example.com");
  child.kill("SIGTERM");
  await once(child, "exit");
  expect(await site.varve.queue("mail").counts()).toMatchObject({ accepted: 1 });
  expect(await site.admin.groups.lag("confirmations")).toMatchObject({ lag: 0 });

  await project.install("--ignore-scripts", "pg@8.23.1", "@types/pg@8", "drizzle-orm@0.45.4", ...tarballs("postgres"));
  writePage(project, "nestjs", "src/", adapt);
  const main = readFileSync(project.path("src/main.ts"), "utf8");
  project.write(
    "src/main.ts",
    main.replaceAll("AppModule", "ShopModule").replace("./app.module", "./shop/shop.module"),
  );
  await project.run("npm", "run", "build");
  if (hasPostgres) await checkShop(project, site.address);
});

test("the NestJS guide sets up a pool, topics, a relay and sinks in at most 25 lines", () => {
  const module = examplesOf("docs/nestjs.md").find((text) => text.startsWith("// shop/shop.module.ts"))!;
  const lines = module.split("\n").filter((line) => line !== "" && !line.startsWith("//"));
  expect([...lines, "app.enableShutdownHooks();"].length).toBeLessThanOrEqual(25);
});

/** Runs the guide's shop with a database that is down at its start, within a request, and at its shutdown. */
async function checkShop(project: Project, bootstrap: string): Promise<void> {
  await using server = await PostgresServer.start();
  const pool = new pg.Pool({ connectionString: server.url }).on("error", () => {});
  onTestFinished(() => pool.end());
  const rows = async (sql: string) => (await pool.query(sql)).rows;
  await pool.query(`CREATE TABLE orders (customer text); CREATE TABLE ledger (amount int);
    CREATE TABLE counts AS SELECT 0 AS orders`);
  await server.kill();

  const [address] = await freeAddresses(1);
  const variables = { VARVE_BOOTSTRAP: bootstrap, DATABASE_URL: server.url, PORT: address!.split(":")[1]! };
  const { child, until } = start(project, ["dist/main.js"], variables);
  const order = async (amount: number) => {
    const [headers, body] = [{ "content-type": "application/json" }, JSON.stringify({ customer: "ada", amount })];
    return (await fetch(`http://${address}/orders`, { method: "POST", headers, body })).status;
  };
  await until("cannot create Varve's tables yet");
  await until("successfully started");
  await server.restart();
  await expect.poll(() => order(40), patiently).toBe(201);

  const locker = (await pool.connect()).on("error", () => {});
  await locker.query("BEGIN; LOCK orders");
  const interrupted = order(1);
  await expect.poll(() => rows("SELECT FROM pg_locks WHERE NOT granted"), patiently).toHaveLength(1);
  await server.kill();
  locker.release(true);
  expect(await interrupted).toBe(500);
  await server.restart();
  await expect.poll(() => order(2), patiently).toBe(201);
  const applied = "SELECT orders, (SELECT sum(amount)::int FROM ledger) AS amount FROM counts";
  await expect.poll(() => rows(applied), patiently).toEqual([{ orders: 2, amount: 42 }]);

  child.kill("SIGTERM");
  expect(await once(child, "exit")).toEqual([null, "SIGTERM"]);
  expect(await rows("SELECT holder FROM varve.varve_shop_relay")).toEqual([{ holder: null }]);

  const stranded = start(project, ["dist/main.js"], variables);
  await stranded.until("successfully started");
  await expect
    .poll(() => rows("SELECT FROM varve.varve_shop_relay WHERE holder IS NOT NULL"), patiently)
    .toHaveLength(1);
  await server.kill();
  stranded.child.kill("SIGTERM");
  expect(await once(stranded.child, "exit")).toEqual([null, "SIGTERM"]);
}

test("the Next.js recipe builds without a broker, and adds a job", { timeout }, async () => {
  const project = projectAt("next");
  project.write("package.json", "{}");
  const libraries = [
    "next@16.5.3",
    "react@19.3.1",
    "react-dom@19.3.1",
    "typescript@6",
    "@types/react@19",
    "@types/node@24",
  ];
  await project.install("--ignore-scripts", zod, ...libraries, ...tarballs("client"));
  writePage(project, "recipes/nextjs");
  const [absent, address] = await freeAddresses(2);
  await project.run("env", `VARVE_BOOTSTRAP=${absent}`, "node_modules/.bin/next", "build");

  const site = await startSite();
  const args = [
    "node_modules/next/dist/bin/next",
    "start",
    "--hostname",
    "127.0.0.1",
    "--port",
    address!.split(":")[1]!,
  ];
  await start(project, args, { VARVE_BOOTSTRAP: site.address }).until("Ready");
  const response = await fetch(`http://${address}/signup`, { method: "POST", body: '{"email":"ada@example.com"}' });
  expect(response.status).toBe(202);
  expect(await site.read("mail")).toMatchObject([{ value: '{"to":"ada@example.com"}' }]);
});

test.skipIf(!hasPostgres)("the outbox and `once` take each library's transactions", { timeout }, async () => {
  const project = projectAt("databases");
  project.write("package.json", '{ "type": "module" }');
  const prisma = ["prisma", "@prisma/client", "@prisma/adapter-pg"].map((name) => `${name}@7.10.1`);
  const others = ["pg@8.23.1", "postgres@4.4.0", "drizzle-orm@0.45.4", "kysely@0.29.10", "knex@3.3.0", "typeorm@1.1.4"];
  await project.install("--ignore-scripts", ...prisma, ...others, ...tarballs("client", "postgres"));
  cpSync(join(import.meta.dirname, "databases"), project.directory, { recursive: true });
  await project.run("node_modules/.bin/prisma", "generate", "--schema", "schema.prisma");
  await using server = await PostgresServer.start();
  await runTest(project, "postgres.test.js", {
    VARVE_BOOTSTRAP: (await startSite()).address,
    DATABASE_URL: server.url,
  });
});
