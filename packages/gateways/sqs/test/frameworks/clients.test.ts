// The SQS scenarios against ElasticMQ, and boto3 with each protocol against both servers. Needs
// VARVE_TEST_PEERS=1, a JDK, Maven and pip.

import { existsSync, renameSync } from "node:fs";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { startElasticMq } from "../../../../../test/peers/elasticmq.ts";
import { Subprocess } from "../../../../../test/peers/subprocess.ts";
import { startProtocolCluster } from "../../../../../test/support/processes/protocol-cluster.ts";
import { scenarios } from "../system/scenarios.ts";
import { sqsClient } from "../system/sdk.ts";

const elasticMq = await startElasticMq();
const client = sqsClient(elasticMq.address);
afterAll(async () => {
  client.destroy();
  await elasticMq.stop();
});

const each = (outcome: string, ...calls: string[]) => Object.fromEntries(calls.map((call) => [call, outcome]));

/** By scenario, the members or items in which ElasticMQ differs from what Varve must do. */
const differences: Readonly<Record<string, object>> = {
  "a receive returns the attributes that it names": { 2: ["", false] },
  "batches succeed and fail by entry": { 0: ["0", "InvalidAttributeValue"] },
  "queues are listed in pages, tagged, changed and deleted": { pages: [3, 3], attributes: ["7", undefined, true] },
  "bad queue requests get their errors": {
    ...each("ok", "attribute", "fifoOnly", "range", "targetDenies", "targetType"),
    ...each("InvalidAttributeName", "flag", "name", "suffix"),
    noTarget: "QueueDoesNotExist",
  },
  "bad messages get their errors": {
    ...each("ok", "badId", "control", "noEntries", "reserved"),
    ...each("InvalidAttributeValue", "empty", "larger", "limit", "longBatch", "number", "wait"),
    character: "InvalidAction",
  },
};

for (const [at, [title, { run, expected }]] of Object.entries(scenarios).entries()) {
  test(`ElasticMQ: ${title}`, async () => {
    const theirs = Object.assign(structuredClone(expected as object), differences[title]);
    expect(await run([client, client, client], `s${at}-`)).toEqual(theirs);
  });
}

/** The first is from before SQS had its JSON protocol. */
const botoVersions = { query: "1.26.90", json: "1.45.15" };

async function runBoto(version: string, endpoint: string, login = {}): Promise<unknown> {
  const directory = join(import.meta.dirname, `../../../../../node_modules/.cache/boto3-${version}`);
  if (!existsSync(directory)) {
    const staging = `${directory}-${process.pid}`;
    await new Subprocess("python3", ["-m", "pip", "install", "-q", "--target", staging, `boto3==${version}`]).output();
    renameSync(staging, directory);
  }
  const env = {
    PATH: process.env.PATH,
    PYTHONPATH: directory,
    AWS_EC2_METADATA_DISABLED: "true",
    AWS_ACCESS_KEY_ID: "dummy",
    AWS_SECRET_ACCESS_KEY: "dummy",
    ...login,
  };
  const args = [join(import.meta.dirname, "boto.py"), endpoint];
  return JSON.parse(await new Subprocess("python3", args, env).output());
}

test.each(Object.entries(botoVersions))(
  "boto3 with the %s protocol",
  { timeout: 300_000 },
  async (protocol, version) => {
    const expected = {
      protocol,
      tags: { b: "2", c: "3" },
      timeout: "40",
      queues: 2,
      isSource: true,
      body: "grüße <&>\r\n+😀",
      count: "2",
      sameAttributes: true,
      digests: ["106b60193fc06f33d61b2372be77683a", "106b60193fc06f33d61b2372be77683a"],
      deleted: ["a", "ReceiptHandleIsInvalid", true],
      error: ["QueueDoesNotExist", "AWS.SimpleQueueService.NonExistentQueue"],
    };
    const theirs = protocol === "json" ? { ...expected, error: ["QueueDoesNotExist", "QueueDoesNotExist"] } : expected;
    await using cluster = await startProtocolCluster({ enable: ["sqs"], isSecure: true });
    const { user, caFile } = cluster.security!;
    const { id, secret } = await cluster.varve.admin.security.createAccessKey(user);
    const login = { AWS_ACCESS_KEY_ID: id, AWS_SECRET_ACCESS_KEY: secret, AWS_CA_BUNDLE: caFile };
    expect.soft(await runBoto(version, `https://${cluster.protocolAddresses.sqs[1]}`, login)).toEqual(expected);
    expect.soft(await runBoto(version, `http://${elasticMq.address}`)).toEqual(theirs);
  },
);
