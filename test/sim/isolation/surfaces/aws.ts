// The actions of SQS, SNS and STS, and the attributes of queues, topics and subscriptions.

import { apis, queueRules, subscriptionRules, topicRules } from "../../../../packages/gateways/sqs/test/tables.ts";
import { arnOf, type Names, type Surface } from "../names.ts";
import type { Tenant } from "../tenant.ts";
import { type FieldRules, valueByRule } from "./fields.ts";

type Inputs = Readonly<Record<string, (names: Names) => object>>;

const queue =
  (more = {}) =>
  (names: Names) => ({ QueueUrl: names.of("sqs"), ...more });
const topic =
  (more = {}, field = "TopicArn") =>
  (names: Names) => ({ [field]: arnOf("sns", names.of("sns")), ...more });
const receipt = (names: Names) => ({ ReceiptHandle: names.handlesOf("sqs").ReceiptHandle, VisibilityTimeout: 0 });
const settleOne = (names: Names) => queue(receipt(names))(names);
const settleBatch = (names: Names) => queue({ Entries: [{ Id: "a", ...receipt(names) }] })(names);
const moveSource = (names: Names) => ({ SourceArn: arnOf("sqs", names.of("letters")) });
const subscription = (names: Names) => names.handlesOf("sns");

const sqsInputs: Inputs = {
  AddPermission: queue({ Label: "shop", AWSAccountIds: ["000000000000"], Actions: ["*"] }),
  CancelMessageMoveTask: (names) => ({ TaskHandle: `${names.of("letters")}:1` }),
  ChangeMessageVisibility: settleOne,
  ChangeMessageVisibilityBatch: settleBatch,
  CreateQueue: (names) => ({ QueueName: names.unused("sqs") }),
  DeleteMessage: settleOne,
  DeleteMessageBatch: settleBatch,
  DeleteQueue: queue(),
  GetQueueAttributes: queue({ AttributeNames: ["All"] }),
  GetQueueUrl: (names) => ({ QueueName: names.of("sqs") }),
  ListDeadLetterSourceQueues: (names) => ({ QueueUrl: names.of("letters") }),
  ListMessageMoveTasks: moveSource,
  ListQueues: (names) => ({ QueueNamePrefix: names.tenant }),
  ListQueueTags: queue(),
  PurgeQueue: queue(),
  ReceiveMessage: queue(),
  RemovePermission: queue({ Label: "shop" }),
  SendMessage: queue({ MessageBody: "from-shop" }),
  SendMessageBatch: queue({ Entries: [{ Id: "a", MessageBody: "from-shop" }] }),
  SetQueueAttributes: queue({ Attributes: { DelaySeconds: "9" } }),
  StartMessageMoveTask: (names) => ({ ...moveSource(names), DestinationArn: arnOf("sqs", names.of("sqs")) }),
  TagQueue: queue({ Tags: { note: "changed" } }),
  UntagQueue: queue({ TagKeys: ["note"] }),
};

const snsInputs: Inputs = {
  CreateTopic: (names) => ({ Name: names.unused("sns") }),
  DeleteTopic: topic(),
  GetCallerIdentity: () => ({ Version: "2011-06-15" }),
  GetSubscriptionAttributes: subscription,
  GetTopicAttributes: topic(),
  ListSubscriptions: () => ({}),
  ListSubscriptionsByTopic: topic(),
  ListTagsForResource: topic({}, "ResourceArn"),
  ListTopics: () => ({}),
  Publish: topic({ Message: "from-shop" }),
  PublishBatch: topic({
    "PublishBatchRequestEntries.member.1.Id": "a",
    "PublishBatchRequestEntries.member.1.Message": "from-shop",
  }),
  SetSubscriptionAttributes: (names) => ({
    ...subscription(names),
    AttributeName: "RawMessageDelivery",
    AttributeValue: "true",
  }),
  SetTopicAttributes: topic({ AttributeName: "DisplayName", AttributeValue: "changed" }),
  Subscribe: (names) => topic({ Protocol: "sqs", Endpoint: arnOf("sqs", names.of("letters")) })(names),
  TagResource: topic({ "Tags.member.1.Key": "note", "Tags.member.1.Value": "changed" }, "ResourceArn"),
  Unsubscribe: subscription,
  UntagResource: topic({ "TagKeys.member.1": "note" }, "ResourceArn"),
};

const attributeValues: FieldRules = [
  [/^RedrivePolicy/, (names: Names) => ({ deadLetterTargetArn: moveSource(names).SourceArn })],
  [
    /^RedriveAllow/,
    (names: Names) => ({ redrivePermission: "byQueue", sourceQueueArns: [moveSource(names).SourceArn] }),
  ],
  [
    /^Policy/,
    { Statement: [{ Effect: "Deny", Principal: "*", Action: ["sqs:SendMessage", "sns:Publish"], Resource: "*" }] },
  ],
  [/Policy$/, { colour: ["red"] }],
  [/^MaximumMessageSize/, 1_024],
  [/Period/, 60],
  [/(Seconds|Timeout|Rate|Version)$/, 1],
  [/^(FifoQueue|FifoTopic|ContentBased|SqsManaged|RawMessage)/, true],
  [/^DeduplicationScope/, "queue"],
  [/^FifoThroughputLimit/, "perQueue"],
  [/^FifoThroughputScope/, "Topic"],
  [/^FilterPolicyScope/, "MessageBody"],
  [/^TracingConfig/, "Active"],
];
const isFifoOnly = (attribute: string) => /Fifo|Deduplication/.test(attribute);

function attributeValue(attribute: string, names: Names): string {
  const [value] = valueByRule(attributeValues, attribute, names) ?? ["from-shop"];
  return typeof value === "string" ? value : JSON.stringify(value);
}

const callSqs =
  (action: string, input: object) =>
  async ({ aws }: Tenant) => {
    const [failure] = (await aws.call(action, input)).Failed ?? [];
    if (failure !== undefined) throw new Error(`${failure.Code}: ${failure.Message}`);
  };
const callSns =
  (action: string, input: object) =>
  ({ aws }: Tenant) =>
    aws.callSns(action, { ...input });

export const awsSurfaces: readonly Surface[] = [
  {
    name: "sqs",
    rows: [...apis.SQS.keys()],
    entryOf: (action) => sqsInputs[action] && ((names) => callSqs(action, sqsInputs[action]!(names))),
    rejections: { CancelMessageMoveTask: /no running task/, RemovePermission: /has no label/ },
  },
  {
    name: "sns",
    rows: [...apis.SNS.keys(), ...apis.STS.keys()],
    entryOf: (action) => snsInputs[action] && ((names) => callSns(action, snsInputs[action]!(names))),
  },
  {
    name: "sqs-attribute",
    rows: Object.keys(queueRules),
    entryOf: (attribute) => (names) => {
      const Attributes = { [attribute]: attributeValue(attribute, names) };
      if (!isFifoOnly(attribute)) return callSqs("SetQueueAttributes", queue({ Attributes })(names));
      return callSqs("CreateQueue", {
        QueueName: `${names.unused("sqs")}.fifo`,
        Attributes: { FifoQueue: "true", ...Attributes },
      });
    },
  },
  {
    name: "sns-attribute",
    rows: [...topicRules.keys(), ...subscriptionRules.keys()],
    entryOf: (AttributeName) => (names) => {
      const change = { AttributeName, AttributeValue: attributeValue(AttributeName, names) };
      if (subscriptionRules.has(AttributeName))
        return callSns("SetSubscriptionAttributes", { ...subscription(names), ...change });
      if (!isFifoOnly(AttributeName)) return callSns("SetTopicAttributes", topic(change)(names));
      const fields = Object.entries({ FifoTopic: "true", [AttributeName]: change.AttributeValue }).flatMap(
        ([key, value], at) => [
          [`Attributes.entry.${at + 1}.key`, key],
          [`Attributes.entry.${at + 1}.value`, value],
        ],
      );
      return callSns("CreateTopic", { Name: `${names.unused("sns")}.fifo`, ...Object.fromEntries(fields) });
    },
  },
];
