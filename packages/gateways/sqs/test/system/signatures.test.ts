// Signatures that AWS's own code makes, against a real node with access control and TLS.

import { createHash, createHmac } from "node:crypto";
import { Agent } from "node:https";
import { setDefaultCACertificates } from "node:tls";
import { SNS } from "@aws-sdk/client-sns";
import type { SQSClientConfig } from "@aws-sdk/client-sqs";
import { STS } from "@aws-sdk/client-sts";
import { SignatureV4 } from "@smithy/signature-v4";
import { connect } from "@varve/client";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { admin, SecureCluster } from "../../../../../test/support/security/secure-cluster.ts";
import { awsConfig, sqsClient } from "./sdk.ts";

const cluster = await SecureCluster.start({ settings: { "sqs.listener": "127.0.0.1:0" } });
const node = cluster.nodes[0]!;
const ca = cluster.pki.authority.cert;
// For the global fetch.
setDefaultCACertificates([ca]);
const root = await connect(node.address, { tls: { ca }, auth: admin });
afterAll(async () => {
  await root.close();
  await cluster[Symbol.asyncDispose]();
});

const host = await cluster.listenerAddress("Amazon SQS");
const { security } = root.admin;
const newKey = async () => {
  const { id, secret } = await security.createAccessKey(admin.username);
  return { accessKeyId: id, secretAccessKey: secret };
};
const credentials = await newKey();
const minuteMs = 60_000;

function clientWith(config: SQSClientConfig) {
  const requestHandler = { httpsAgent: new Agent({ ca, keepAlive: true }) };
  const client = sqsClient(host, { endpoint: `https://${host}`, requestHandler, credentials, ...config });
  onTestFinished(() => client.destroy());
  return client;
}

function sha256(secret?: string | Uint8Array) {
  const hash = secret === undefined ? createHash("sha256") : createHmac("sha256", secret);
  return { update: (data: string | Uint8Array) => void hash.update(data), digest: async () => hash.digest() };
}

const signer = new SignatureV4({ credentials, region: "eu-west-1", service: "sqs", sha256 });
const request = { protocol: "https:", hostname: "127.0.0.1", method: "GET", path: "/", headers: { host } };

test("a signed message of 1 MiB can be a connection's first request, and names its sender", async () => {
  const { QueueUrl } = await clientWith({}).createQueue({ QueueName: "signed" });
  expect(QueueUrl).toBe(`https://${host}/000000000000/signed`);
  const client = clientWith({ systemClockOffset: -14 * minuteMs, region: "ap-south-1" });
  await client.sendMessage({ QueueUrl, MessageBody: "x".repeat(1_048_576) });
  const { Messages } = await client.receiveMessage({
    QueueUrl,
    WaitTimeSeconds: 10,
    MessageSystemAttributeNames: ["All"],
  });
  expect(Messages![0]!.Attributes!.SenderId).toBe(admin.username);
});

test.each([
  ["a wrong secret", { credentials: { ...credentials, secretAccessKey: "guess" } }, "check the secret access key"],
  ["an old date", { systemClockOffset: -16 * minuteMs }, "Signature expired"],
  ["a future date", { systemClockOffset: 16 * minuteMs }, "Signature not yet current"],
])("%s is rejected with the cause", async (_, config, cause) => {
  const error = { name: "SignatureDoesNotMatch", message: expect.stringContaining(cause) };
  await expect(clientWith(config).listQueues()).rejects.toMatchObject(error);
});

test("a deleted key is rejected with the cause, and no secret is logged", async () => {
  const key = await newKey();
  await clientWith({ credentials: key }).listQueues();
  await security.deleteAccessKey(admin.username, key.accessKeyId);
  await expect(clientWith({ credentials: key }).listQueues()).rejects.toMatchObject({
    name: "InvalidClientTokenId",
    message: "the access key does not exist, or was deleted",
  });
  expect(node.log).not.toContain(key.secretAccessKey);
});

test("a presigned URL holds until it expires, and only as it was signed", async () => {
  await clientWith({}).createQueue({ QueueName: "presigned" });
  const path = "/000000000000/presigned";
  const codeOf = async (ageMs: number, change = {}) => {
    const query = { Action: "SendMessage", MessageBody: "a b+c*ü'" };
    const options = { expiresIn: 3_600, signingDate: new Date(Date.now() - ageMs) };
    const signed = await signer.presign({ ...request, path, query }, options);
    const response = await fetch(`https://${host}${path}?${new URLSearchParams({ ...signed.query, ...change })}`);
    return /<Code>(.*)<\/Code>/.exec(await response.text())?.[1] ?? "ok";
  };
  expect(await codeOf(30 * minuteMs)).toBe("ok");
  expect(await codeOf(61 * minuteMs)).toBe("SignatureDoesNotMatch");
  expect(await codeOf(0, { MessageBody: "other" })).toBe("SignatureDoesNotMatch");
});

test("a signature covers the body and the action, and vouches for no later request", async () => {
  const errorOf = async (headers: Record<string, string>, body: string) =>
    (await fetch(`https://${host}/`, { method: "POST", headers, body })).headers.get("x-amzn-query-error");
  const target = { "x-amz-target": "AmazonSQS.ListQueues" };
  const sign = async (headers: object) =>
    (await signer.sign({ ...request, method: "POST", headers: { host, ...headers }, body: "{}" })).headers;
  expect(await errorOf(await sign(target), "{}")).toBeNull();
  expect(await errorOf(target, "{}")).toBe("MissingAuthenticationToken;Sender");
  expect(await errorOf(await sign(target), '{"MaxResults":1}')).toBe("SignatureDoesNotMatch;Sender");
  expect(await errorOf({ ...(await sign({})), ...target }, "{}")).toBe("IncompleteSignature;Sender");
});

test("a client certificate is the login of an unsigned request", async () => {
  const httpsAgent = new Agent({ ca, ...(await cluster.pki.client(admin.username)) });
  await clientWith({ requestHandler: { httpsAgent }, signer: { sign: async (unsigned) => unsigned } }).listQueues();
});

test("SNS and STS take the same access keys", async () => {
  const requestHandler = { httpsAgent: new Agent({ ca }) };
  const config = { ...awsConfig(host), endpoint: `https://${host}`, requestHandler, credentials };
  expect(await new STS(config).getCallerIdentity()).toMatchObject({
    Account: "000000000000",
    Arn: `arn:aws:iam::000000000000:user/${admin.username}`,
  });
  expect(await new SNS(config).listTopics()).toMatchObject({ Topics: [] });
  const wrong = new SNS({ ...config, credentials: { ...credentials, secretAccessKey: "wrong" } });
  await expect(wrong.listTopics()).rejects.toMatchObject({ name: "SignatureDoesNotMatch" });
});
