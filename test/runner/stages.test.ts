// Every test belongs to one stage, runs in one job, and is not lost by a stale row of a table.

import { expect, test } from "vitest";
import { repository } from "../tidy/tree.ts";
import { parts } from "./parts.ts";
import { firstSeeds, laterSeeds } from "./seeds.ts";
import { fastStage, stageOf, stages } from "./stages.ts";
import { testFiles, tierOf } from "./tiers.ts";
import { allItems, jobsOf } from "./work.ts";

const files = testFiles();
const items = allItems();

test("the jobs of all stages hold each slow and system test file once", () => {
  const batched = jobsOf(items).flatMap(({ program }) => program.env?.VARVE_TEST_FILES?.split("\n") ?? []);
  expect(batched.sort()).toEqual(files.filter((path) => tierOf(path) !== "fast"));
});

test("each program is a job of its own, under a name of its own", () => {
  const programs = [fastStage, ...stages, ...parts].flatMap(({ programs = [] }) => programs.map(({ name }) => name));
  const jobs = jobsOf(items).filter((job) => job.items[0]!.program !== undefined);
  expect(jobs.map(({ program }) => program.name).sort()).toEqual([...new Set(programs)].sort());
});

test("the jobs of the seeds hold each sample once", () => {
  const commands = jobsOf(items).map(({ program }) => program.args);
  const samples = commands.flatMap(([script, ...names]) => (script === "test/runner/run-samples.ts" ? names : []));
  expect(samples.sort()).toEqual([...firstSeeds, ...laterSeeds].map(({ name }) => name).sort());
});

test("short files share a batch, and a long one has its own", () => {
  const some = items.filter(({ stage }) => stage.name === "scenarios").slice(0, 4);
  const jobs = jobsOf(some, (item) => (item === some[1] ? 600 : 2));
  expect(jobs.map(({ seconds }) => seconds)).toEqual([6, 600]);
});

test("no stage is empty, and each path of a part exists", () => {
  expect([...stages, ...parts].filter((stage) => !items.some((item) => item.stage === stage))).toEqual([]);
  const { paths } = repository();
  const isStale = (prefix: string) => !paths.some((path) => path.startsWith(prefix));
  expect(parts.flatMap((part) => part.paths).filter(isStale)).toEqual([]);
});

test("every run has a real client of each protocol", () => {
  const gateways = ["amqp", "amqp-management", "mqtt", "nats", "pubsub", "pulsar", "redis", "schema-registry", "sqs"];
  const clients = [...gateways, "zeromq"].map((name) => `packages/gateways/${name}/test/system/clients.test.ts`);
  clients.push("test/system/kafka-clients/kafkajs.test.ts", "packages/gateways/grpc/test/system/grpcurl.test.ts");
  const inEveryRun = items.filter(({ stage }) => stages.includes(stage)).map(({ name }) => name);
  expect(clients.filter((path) => !inEveryRun.includes(path))).toEqual([]);
});

test("a new system test runs in every run, unless a part claims its directory", () => {
  expect(stageOf("test/system/new.test.ts").name).toBe("processes");
  expect(stageOf("test/system/kubernetes/new.test.ts").name).toBe("kubernetes");
});
