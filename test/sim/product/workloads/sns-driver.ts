// An SNS topic with one subscribed SQS queue of the same name, which a workload uses like any other named queue.

import { SqsClient, sqs } from "../../../../packages/gateways/sqs/test/driver.ts";
import type { QueueDriver } from "../../../support/protocols/queue-driver.ts";

export const arnOf = (service: "sns" | "sqs", name: string) => `arn:aws:${service}:us-east-1:000000000000:${name}`;

export function subscribeRaw(client: SqsClient, topic: string, queue: string): Promise<string> {
  return client.callSns("Subscribe", {
    TopicArn: arnOf("sns", topic),
    Protocol: "sqs",
    Endpoint: arnOf("sqs", queue),
    "Attributes.entry.1.key": "RawMessageDelivery",
    "Attributes.entry.1.value": "true",
  });
}

class SnsClient extends SqsClient {
  override async create(name: string): Promise<void> {
    await super.create(name);
    await this.callSns("CreateTopic", { Name: name });
    await subscribeRaw(this, name, name);
  }

  override async send(name: string, payload: string): Promise<void> {
    await this.callSns("Publish", { TopicArn: arnOf("sns", name), Message: payload });
  }

  override async delete(name: string): Promise<void> {
    await this.callSns("DeleteTopic", { TopicArn: arnOf("sns", name) });
    await super.delete(name);
  }
}

export const sns: QueueDriver = { ...sqs, connect: (host, address, login) => new SnsClient(host, address, login) };
