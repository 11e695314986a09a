// Which requests the Deny statements of a policy match.

import { expect, test } from "vitest";
import { compileDenies } from "../src/access/deny-statements.ts";

const request = {
  action: "sqs:SendMessage",
  resourceArn: "arn:aws:sqs:::orders",
  userArn: "arn:aws:iam::000000000000:user/alice",
  isSecure: true,
};
const compile = (fields: object) =>
  compileDenies(JSON.stringify({ Statement: { Effect: "Deny", Principal: "*", Action: "*", ...fields } }));

test.each([
  [{}, true],
  [{ Effect: "Allow", Condition: "anything" }, false],
  [{ Action: ["sqs:Purge*", "SQS:send*"] }, true],
  [{ Action: ["sqs:SendMessage", "sqs:SendMessageBatch"] }, true],
  [{ Action: "sns:*" }, false],
  [{ Action: undefined, NotAction: "sqs:ReceiveMessage" }, true],
  [{ Principal: { AWS: "arn:aws:iam::123456789012:user/alice" } }, true],
  [{ Principal: { AWS: ["arn:aws:iam::000000000000:user/bob"] } }, false],
  [{ Principal: undefined, NotPrincipal: { Service: "sns.amazonaws.com" } }, true],
  [{ Resource: "arn:aws:sqs:eu-west-1:123456789012:ord*" }, true],
  [{ Resource: "arn:aws:sqs:eu-west-1:*" }, true],
  [{ Resource: "arn:aws:sqs:eu-*" }, true],
  [{ Resource: "arn:aws:sqs:*:*:bills" }, false],
  [{ NotResource: "arn:aws:sqs:*:*:orders" }, false],
  [{ Condition: { Bool: { "aws:SecureTransport": false } } }, false],
  [{ Condition: { StringNotLike: { "aws:PrincipalArn": "arn:aws:iam::*:user/b*" } } }, true],
  [{ Condition: { ArnEquals: { "aws:SourceArn": "*" } } }, false],
  [{ Condition: { ArnNotEquals: { "aws:SourceArn": "*" } } }, true],
])("a statement with %j denies alice's send over TLS: %s", (fields, isDenied) => {
  const { tests, unsupported } = compile(fields);
  expect({ isDenied: tests.some((matches) => matches(request)), unsupported }).toEqual({ isDenied });
});

test.each([
  { Principal: { AWS: "arn:aws:iam::000000000000:role/worker" } },
  { Principal: null },
  { Action: undefined },
  { Action: [{}] },
  { Action: "sqs:Sen?Message" },
  { Action: "sqs:SendMessageBatch" },
  { Action: ["sqs:PurgeQueue", "sqs:SendMessages"] },
  { Action: "SendMessage" },
  { Resource: "http://127.0.0.1:9324/000000000000/orders" },
  { Principal: { AWS: "arn:aws:iam::000000000000:user/team/alice" } },
  { Condition: { ArnLike: { "aws:PrincipalArn": "arn:aws:iam::999999999999:*" } } },
  { Conditions: {} },
  { Condition: { IpAddress: { "aws:SourceIp": "10.0.0.0/8" } } },
])("a statement with %j is unsupported", (fields) => {
  expect(compile(fields)).toEqual({ tests: [], unsupported: expect.any(String) });
});
