// The kinds of object that a tenant owns: how it creates one, looks at it, and works with it.

import { deepStrictEqual } from "node:assert";
import { amqp091 } from "../../../packages/gateways/amqp/test/v091/driver.ts";
import { pulsar } from "../../../packages/gateways/pulsar/test/driver.ts";
import { addresses } from "./cluster.ts";
import { callGrpc } from "./grpc-call.ts";
import { arnOf, avroOf, type Handles, type Kind, sharedName } from "./names.ts";
import { type Tenant, throwIfRejected } from "./tenant.ts";

interface Subject {
  readonly owner: Tenant;
  readonly name: string;
  /** The start of the names of the objects that belong together. */
  readonly set: string;
}

interface ObjectKind {
  readonly needs?: readonly Kind[];
  /** Creates the object with some messages. @returns its handles. */
  create(subject: Subject): Promise<unknown>;
  /** Reads the object's settings and state, without changing them. */
  view?(subject: Subject, handles: ReturnType<Handles["get"]>): Promise<unknown>;
  /** Consumes what `create` has left. @throws unless that is intact. */
  use?(subject: Subject, handles: ReturnType<Handles["get"]>): Promise<unknown>;
}

const rest = (owner: Tenant, line: string, body?: object) => owner.http("rest", line.replace(" ", " /v1/"), body);
const google = (owner: Tenant, line: string, body?: object) =>
  owner.http("pubsubRest", line.replace(" ", ` /v1/projects/${owner.name}/`), body);
const getAll = (get: typeof rest, owner: Tenant, path: string, ...ends: string[]) =>
  Promise.all(ends.map((end) => get(owner, `GET ${path}${end}`)));
/** Calls the management API in the tenant's own virtual host and in `/`. */
const inHosts = (owner: Tenant, line: string, body?: object) =>
  Promise.all([owner.name, "%2F"].map((host) => owner.http("management", line.replace("*", host), body)));
const pulsarPathOf = ({ owner, name }: Subject) => `/admin/v2/persistent/${owner.name}/prod/${name}`;

async function createSqs({ owner: { aws, payload }, name }: Subject, Attributes = {}): Promise<object> {
  await aws.call("CreateQueue", { QueueName: name, tags: { note: payload }, Attributes });
  await aws.send(name, payload);
  return (await aws.call("ReceiveMessage", { QueueUrl: name, VisibilityTimeout: 3_600, WaitTimeSeconds: 5 }))
    .Messages[0];
}

async function subscribeQueue({ aws }: Tenant, topic: string, queue: string): Promise<string> {
  const ends = { TopicArn: arnOf("sns", topic), Protocol: "sqs", Endpoint: arnOf("sqs", queue) };
  return /<SubscriptionArn>(.*?)</.exec(await aws.callSns("Subscribe", ends))![1]!;
}

const sqsQueue: Omit<ObjectKind, "create"> = {
  view: ({ owner: { aws }, name: QueueUrl }) =>
    Promise.all([
      aws.call("GetQueueAttributes", { QueueUrl, AttributeNames: ["All"] }),
      aws.call("ListQueueTags", { QueueUrl }),
    ]),
  async use({ owner: { aws, payload }, name }, { ReceiptHandle }) {
    await aws.call("ChangeMessageVisibility", { QueueUrl: name, ReceiptHandle, VisibilityTimeout: 0 });
    const messages = await aws.receive(name);
    deepStrictEqual(
      messages.map((message) => message.payload),
      [payload],
    );
    await messages[0].ack();
  },
};

const pubsubTopic: ObjectKind = {
  create: ({ owner, name }) => google(owner, `PUT topics/${name}`, { labels: { note: owner.payload } }),
  view: ({ owner, name }) =>
    getAll(google, owner, `topics/${name}`, "", ":getIamPolicy", "/subscriptions", "/snapshots"),
};

export const objectKinds: Readonly<Record<Kind, ObjectKind>> = {
  topic: {
    async create({ owner, name }) {
      await rest(owner, "POST topics", { name });
      await callGrpc(owner, "Records/Publish", { topic: name, records: Array(3).fill({ value: owner.payload }) });
      return (await callGrpc(owner, "Admin/DescribeTopics", { names: [name] })).topics[0];
    },
    // The listing leaves out the queues that are late in real time, as on a busy machine.
    async view({ owner, name }) {
      for (let attempt = 0; attempt < 10; attempt++) {
        const listing = await rest(owner, `GET topics/${name}/consumers`);
        if (listing.unchecked === 0) return listing;
      }
      throw new Error(`the consumers of ${name} cannot be listed in full`);
    },
    use: ({ owner, name }) => rest(owner, `POST topics/${name}/records`, { value: owner.payload }),
  },
  group: {
    needs: ["topic"],
    create: ({ owner, name, set }) =>
      rest(owner, `POST groups/${name}/seek`, { to: "start", topics: [`${set}-topic`] }),
    view: ({ owner, name }) => getAll(rest, owner, `groups/${name}`, "", "/lag"),
    use: ({ owner, name }) => rest(owner, `POST groups/${name}/seek`, { to: "end" }),
  },
  // A queue has a dead letter, a locked job and a ready job.
  queue: {
    needs: ["topic"],
    async create({ owner, name, set }) {
      const settings = { "errors.deadletterqueue.topic.name": `${name}-dead`, "share.record.lock.duration.ms": "1h" };
      await rest(owner, "POST topics", { name: `${name}-dead` });
      await callGrpc(owner, "Queues/AlterQueueConfig", { groupId: name, set: settings });
      const [dead, locked] = (await rest(owner, `POST queues/${name}/take`, { topic: `${set}-topic`, limit: 2 })).jobs;
      await rest(owner, `POST queues/${name}/acks`, { receipts: [dead.receipt], action: "reject" });
      await owner.settle();
      return locked;
    },
    view: ({ owner, name }) => getAll(rest, owner, `queues/${name}/`, "jobs", "settings", "dead-letters"),
    async use({ owner, name, set }) {
      const { jobs } = await rest(owner, `POST queues/${name}/take`, { topic: `${set}-topic`, limit: 9 });
      deepStrictEqual(
        jobs.map(({ record }) => record.value),
        [owner.payload, owner.payload],
      );
    },
  },
  transaction: {
    create: async ({ owner, name }) => {
      await callGrpc(owner, "Transactions/FindTransactionCoordinator", { transactionalId: name });
      return (await callGrpc(owner, "Transactions/InitTransactions", { transactionalId: name, timeoutMs: 900_000 }))
        .producer;
    },
    view: ({ owner, name }) => rest(owner, `GET transactions/${name}`),
  },
  schedule: {
    needs: ["topic"],
    create: ({ owner, name, set }) =>
      rest(owner, `PUT schedules/${name}`, {
        cron: "@yearly",
        topic: `${set}-topic`,
        record: { value: owner.payload },
      }),
    view: ({ owner, name }) => rest(owner, `GET schedules/${name}`),
  },
  replay: {
    needs: ["topic"],
    create: ({ owner, name, set }) => rest(owner, "POST replays", { topic: `${set}-topic`, to: { topic: name } }),
    view: ({ owner }, { id }) => rest(owner, `GET replays/${id}`),
  },
  schema: {
    async create({ owner, name }) {
      await owner.http("registry", `PUT /config/${name}`, { compatibility: "FULL" });
      await owner.http("registry", `PUT /mode/${name}`, { mode: "READWRITE" });
      return owner.http("registry", `POST /subjects/${name}/versions`, { schema: avroOf(owner.payload) });
    },
    view: ({ owner, name }) =>
      Promise.all(
        [`subjects/${name}/versions/latest`, `config/${name}`, `mode/${name}`].map((path) =>
          owner.http("registry", `GET /${path}`),
        ),
      ),
    // Another subject's reference would block this.
    use: ({ owner, name }) => owner.http("registry", `DELETE /subjects/${name}`),
  },
  sqs: {
    ...sqsQueue,
    async create(subject) {
      const message = await createSqs(subject);
      // Whatever shop then does to its queue, it does to a subscriber of bill's topic.
      if (subject.owner.name === "shop") await subscribeQueue(subject.owner, sharedName, subject.name);
      return message;
    },
  },
  // An SQS queue that is another's dead-letter queue.
  letters: {
    ...sqsQueue,
    async create(subject) {
      const message = await createSqs(subject);
      const RedrivePolicy = JSON.stringify({ deadLetterTargetArn: arnOf("sqs", subject.name), maxReceiveCount: 5 });
      await subject.owner.aws.call("CreateQueue", {
        QueueName: `${subject.name}-source`,
        Attributes: { RedrivePolicy },
      });
      return message;
    },
  },
  sns: {
    needs: ["sqs"],
    async create({ owner, name, set }) {
      await owner.aws.callSns("CreateTopic", {
        Name: name,
        "Tags.member.1.Key": "note",
        "Tags.member.1.Value": owner.payload,
      });
      return { SubscriptionArn: await subscribeQueue(owner, name, `${set}-sqs`) };
    },
    async view({ owner: { aws }, name }, subscription) {
      const responses = await Promise.all([
        aws.callSns("GetTopicAttributes", { TopicArn: arnOf("sns", name) }),
        aws.callSns("ListTagsForResource", { ResourceArn: arnOf("sns", name) }),
        aws.callSns("GetSubscriptionAttributes", subscription),
      ]);
      return responses.map((xml) => xml.split("<ResponseMetadata>")[0]);
    },
    async use({ owner: { aws, payload }, name, set }) {
      await aws.callSns("Publish", { TopicArn: arnOf("sns", name), Message: payload });
      deepStrictEqual(
        (await aws.receive(`${set}-sqs`)).map((message) => JSON.parse(message.payload).Message),
        [payload],
      );
    },
  },
  pubsub: pubsubTopic,
  undelivered: pubsubTopic,
  subscription: {
    needs: ["pubsub"],
    async create({ owner, name, set }) {
      const topic = `projects/${owner.name}/topics/${set}-pubsub`;
      await google(owner, `PUT subscriptions/${name}`, { topic, ackDeadlineSeconds: 600 });
      await google(owner, `POST topics/${set}-pubsub:publish`, {
        messages: Array(2).fill({ data: btoa(owner.payload) }),
      });
      return (await google(owner, `POST subscriptions/${name}:pull`, { maxMessages: 1 })).receivedMessages[0];
    },
    view: ({ owner, name }) => getAll(google, owner, `subscriptions/${name}`, "", ":getIamPolicy"),
    async use({ owner, name }, { ackId }) {
      await google(owner, `POST subscriptions/${name}:modifyAckDeadline`, { ackIds: [ackId], ackDeadlineSeconds: 0 });
      const { receivedMessages } = await google(owner, `POST subscriptions/${name}:pull`, { maxMessages: 9 });
      deepStrictEqual(
        receivedMessages.map(({ message }) => atob(message.data)),
        [owner.payload, owner.payload],
      );
    },
  },
  snapshot: {
    needs: ["subscription"],
    create: ({ owner, name, set }) =>
      google(owner, `PUT snapshots/${name}`, {
        subscription: `projects/${owner.name}/subscriptions/${set}-subscription`,
      }),
    view: ({ owner, name }) => getAll(google, owner, `snapshots/${name}`, "", ":getIamPolicy"),
  },
  // A Pub/Sub schema with two revisions.
  avro: {
    async create({ owner, name }) {
      const schema = { type: "AVRO", definition: avroOf(owner.payload) };
      await google(owner, `POST schemas?schemaId=${name}`, schema);
      return google(owner, `POST schemas/${name}:commit`, { schema });
    },
    view: ({ owner, name }) => getAll(google, owner, `schemas/${name}`, ":listRevisions", ":getIamPolicy"),
  },
  pulsar: {
    async create(subject) {
      const { owner, name } = subject;
      const client = pulsar.connect(owner, addresses.pulsar!, owner.login);
      await client.create(`persistent://${owner.name}/prod/${name}`);
      await client.send(`persistent://${owner.name}/prod/${name}`, owner.payload);
      client.destroy();
      await owner.http("pulsarAdmin", `POST /admin/v2/schemas/${owner.name}/prod/${name}/schema`, {
        type: "AVRO",
        schema: avroOf(owner.payload),
      });
    },
    view: (subject) =>
      Promise.all([
        subject.owner.http("pulsarAdmin", `GET ${pulsarPathOf(subject)}/subscriptions`),
        subject.owner.http("pulsarAdmin", `GET ${pulsarPathOf(subject).replace("persistent", "schemas")}/schemas`),
      ]),
    async use({ owner, name }) {
      const client = pulsar.connect(owner, addresses.pulsar!, owner.login);
      deepStrictEqual((await client.receive(`persistent://${owner.name}/prod/${name}`))[0]?.payload, owner.payload);
    },
  },
  amqp: {
    async create({ owner, name }) {
      await inHosts(owner, `PUT /api/queues/*/${name}`, { durable: true });
      await inHosts(owner, "POST /api/exchanges/*/amq.default/publish", amqpMessageOf(name, owner.payload));
    },
    view: async ({ owner, name }) =>
      (await inHosts(owner, `GET /api/queues/*/${name}`)).map((queue) => [
        queue.arguments,
        queue.policy,
        queue.consumers,
      ]),
    use: ({ owner, name }) => takeAmqpMessage(owner, name),
  },
  exchange: {
    needs: ["amqp"],
    async create({ owner, name, set }) {
      for (const exchange of [name, `${name}-next`])
        await inHosts(owner, `PUT /api/exchanges/*/${exchange}`, { type: "fanout", durable: true });
      await inHosts(owner, `POST /api/bindings/*/e/${name}/e/${name}-next`, { routing_key: "key" });
      await inHosts(owner, `POST /api/bindings/*/e/${name}/q/${set}-amqp`, { routing_key: "key" });
    },
    view: ({ owner, name }) => inHosts(owner, `GET /api/exchanges/*/${name}/bindings/source`),
    async use({ owner, name, set }) {
      await inHosts(owner, `POST /api/exchanges/*/${name}/publish`, amqpMessageOf("key", owner.payload));
      await takeAmqpMessage(owner, `${set}-amqp`);
    },
  },
  connection: {
    async create({ owner }) {
      const client = await owner.logIn(amqp091);
      return { client, name: (await owner.http("management", "GET /api/connections")).at(-1).name };
    },
    use: async (_, { client }) => throwIfRejected(client),
  },
  // A subject exists by use.
  subject: { async create() {} },
};

export function amqpMessageOf(key: string, payload: string): object {
  return { routing_key: key, payload, payload_encoding: "string", properties: {} };
}

async function takeAmqpMessage(owner: Tenant, queue: string): Promise<void> {
  const request = { count: 9, ackmode: "ack_requeue_false", encoding: "auto" };
  for (const messages of await inHosts(owner, `POST /api/queues/*/${queue}/get`, request))
    deepStrictEqual(
      messages.map(({ payload }) => payload),
      [owner.payload],
    );
}

/** Creates the set's object of a kind and those that it needs, unless they are in `handles`. */
export async function ensureObject(owner: Tenant, set: string, kind: Kind, handles: Handles): Promise<void> {
  const name = `${set}-${kind}`;
  if (handles.has(name)) return;
  for (const needed of objectKinds[kind].needs ?? []) await ensureObject(owner, set, needed, handles);
  handles.set(name, await must(`${owner.name} cannot create ${name}`, objectKinds[kind].create({ owner, name, set })));
}

/** Starts the message of a step's error with `problem`. */
export async function must<Result>(problem: string, step: Promise<Result> | undefined): Promise<Result | undefined> {
  try {
    return await step;
  } catch (cause) {
    throw new Error(`${problem}: ${(cause as Error).message}`, { cause });
  }
}
