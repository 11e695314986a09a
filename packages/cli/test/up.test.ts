// How `varve up` reads its ports and reports the failures of a local cluster.

import { commandExitCodes, LocalClusterError } from "@varve/local-cluster";
import { expect, test } from "vitest";
import { clientSettings } from "../src/commands/up/client-settings.ts";
import { parsePortChoice } from "../src/commands/up/port-choice.ts";
import { parseProtocolChoice } from "../src/commands/up/protocol-choice.ts";
import { exitCodes } from "../src/failures/exit-codes.ts";
import { failureOf } from "../src/failures/failure.ts";

test.each(["", "no", "-1", "65536", "localhost:9092"])("--kafka-port %j is rejected", (text) => {
  expect(() => parsePortChoice("kafka", text)).toThrow("--kafka-port must be a port");
});

test.each([
  ["mqtt,nats=14222", { mqtt: "auto", nats: 14_222 }],
  [
    "redis=0, all, zeromq=off, sqs=off, pubsub=off, pulsar=off",
    { mqtt: "auto", nats: "auto", redis: 0, amqp: "auto", stomp: "auto", registry: "auto" },
  ],
  ["amqp,management", { amqp: "auto", management: "auto" }],
  ["none", {}],
])("--enable %s", (text, choice) => {
  expect(parseProtocolChoice(text)).toEqual(choice);
});

test.each([
  [
    "jms",
    'takes mqtt, nats, redis, zeromq, amqp, stomp, sqs, pubsub, pulsar, registry, management or all, or none alone, not "jms"',
  ],
  ["", 'not ""'],
  ["mqtt,none", 'not "none"'],
  ["all=1883", 'not "all=1883"'],
  ["mqtt=65536", 'needs a port from 0 to 65535 or off after mqtt=, not "65536"'],
  ["mqtt=", 'after mqtt=, not ""'],
  ["mqtt,mqtt=1884", "names mqtt twice"],
])("--enable %j is rejected", (text, problem) => {
  expect(() => parseProtocolChoice(text)).toThrow(problem);
});

test("a local cluster's error keeps its exit code and advice", () => {
  const error = new LocalClusterError("denied", "data is in use", { help: "Use another directory." });
  expect(failureOf(error, "up")).toEqual({
    exitCode: 4,
    code: undefined,
    message: "data is in use",
    help: "Use another directory.",
  });
});

test("the supervisor knows the command's exit codes", () => {
  expect(commandExitCodes).toEqual({ usage: exitCodes.usage, notFound: exitCodes.notFound });
});

test("the report gives cloud SDKs their settings, with TLS in a secure cluster", () => {
  const addresses = ["127.0.0.1:1", "127.0.0.1:2"];
  const security = { user: "admin", caFile: "/my data/ca.pem" };
  expect(clientSettings("sqs", addresses, undefined)[0]).toMatch("AWS_ENDPOINT_URL_SQS=http://127.0.0.1:1 ");
  expect(clientSettings("sqs", addresses, undefined)[0]).toMatch("AWS_ENDPOINT_URL_SNS=http://127.0.0.1:1 ");
  expect(clientSettings("sqs", addresses, security)[0]).toMatch(/=https:.* AWS_CA_BUNDLE='\/my data\/ca.pem'/);
  expect(clientSettings("sqs", addresses, security, " --profile local")[1]).toMatch(/key create \w+ --profile local$/);
  expect(clientSettings("pubsub", addresses, undefined)).toEqual(["export PUBSUB_EMULATOR_HOST=127.0.0.1:1"]);
  expect(clientSettings("pubsub", addresses, security)).toEqual([]);
  expect(clientSettings("pulsar", addresses, security)).toEqual(["serviceUrl: pulsar+ssl://127.0.0.1:1,127.0.0.1:2"]);
});
