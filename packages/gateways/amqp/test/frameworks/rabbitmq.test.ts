// Applications written for RabbitMQ, unchanged but for the URL, against three Varve nodes and against RabbitMQ.
// Needs VARVE_TEST_PEERS=1, a JDK, Maven and Python. The first run installs the frameworks.

import { cpSync, existsSync, readFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { describe, expect, test } from "vitest";
import { fetchJars, quickStart } from "../../../../../test/peers/kafka/jvm.ts";
import { Subprocess } from "../../../../../test/peers/subprocess.ts";
import { describeServers } from "../system/v091/servers.ts";

const sources = join(import.meta.dirname, "rabbitmq");
const cache = join(import.meta.dirname, "../../../../../node_modules/.cache/rabbitmq-frameworks");
const patience = { timeout: 600_000 };

async function run(command: string, args: readonly string[], env?: NodeJS.ProcessEnv): Promise<string> {
  await using child = new Subprocess(command, args, env);
  return await child.output();
}

async function runJava(name: string, urls: readonly string[]): Promise<string[]> {
  const classes = join(cache, "classes");
  const classPath = join(await fetchJars(readFileSync(join(sources, "pom.xml"))), "*") + delimiter + classes;
  const compilerOptions = quickStart.map((option) => `-J${option}`);
  await run("javac", [...compilerOptions, "-cp", classPath, "-d", classes, join(sources, `${name}.java`)]);
  return (await run("java", [...quickStart, "-cp", classPath, name, ...urls])).trim().split("\n");
}

/** @returns its Python. */
async function installCelery(): Promise<string> {
  const python = join(cache, "celery/bin/python");
  if (!existsSync(python)) await run("python3", ["-m", "venv", join(cache, "celery")]);
  await run(python, ["-m", "pip", "install", "--quiet", "-r", join(sources, "requirements.txt")]);
  return python;
}

/** @returns the application's path. */
async function installNest(): Promise<string> {
  const directory = join(cache, "nest");
  cpSync(join(import.meta.dirname, "nestjs"), directory, { recursive: true });
  await run("npm", ["install", "--prefix", directory, "--ignore-scripts", "--no-audit", "--no-fund"]);
  return join(directory, "main.mjs");
}

describe("frameworks", () =>
  describeServers(({ urls, isVarve }) => {
    test("RabbitMQ's Java client", patience, async () => {
      expect(await runJava("JavaClient", urls)).toEqual([
        "in order: 5000",
        "header types kept: true",
        "returned before the confirm: NO_ROUTE",
        "transaction: committed",
        "rpc: HELLO",
        "missing queue: 404 50.10",
        "cancelled: mine",
      ]);
    });

    test("Spring AMQP retries through a TTL queue, and replies", patience, async () => {
      expect(await runJava("SpringApplication", urls)).toEqual([
        "confirmed: true",
        "handled: order 1 after 2 retries, as order.placed",
        "waited: true",
        "reply: HELLO",
      ]);
    });

    test("Celery returns results, retries, counts down and responds to inspect ping", patience, async () => {
      const python = await installCelery();
      const on = (node: number) => ({
        ...process.env,
        BROKER_URL: urls[node],
        PYTHONPATH: sources,
        PYTHONDONTWRITEBYTECODE: "1",
      });
      const celery = ["-m", "celery", "--app=celery_tasks"];
      const workerOptions = ["--concurrency=1", "--hostname=worker@test", "--loglevel=info", "-E"];
      await using worker = new Subprocess(python, [...celery, "worker", ...workerOptions], on(0));
      await expect.poll(() => worker.stderr, { timeout: 120_000 }).toContain("worker@test ready");
      // The worker starts with a prefetch of 4, which RabbitMQ does not raise for a running consumer.
      const waitingTasks = isVarve ? "6" : "2";
      expect(JSON.parse(await run(python, [join(sources, "celery_tasks.py"), waitingTasks], on(1)))).toEqual({
        sums: [0, 2, 4, 6, 8],
        retries: 2,
        countedDown: 7,
        waited: true,
      });
      const ping = ["inspect", "ping", "--json", "--timeout=30", "--destination=worker@test"];
      expect(JSON.parse(await run(python, [...celery, ...ping], on(2)))).toEqual({ "worker@test": { ok: "pong" } });
      expect(worker.stderr).not.toMatch(/ERROR|Traceback/);
    });

    test("NestJS replies to requests, and takes events", patience, async () => {
      expect(JSON.parse(await run(process.execPath, [await installNest(), ...urls]))).toEqual({
        sums: [11, 12, 13],
        failure: "no such order",
        event: { id: 7 },
      });
    });
  }));
