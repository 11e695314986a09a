// Publish: stores the messages of one request, and responds once all are durable.

import { RecordRules } from "@varve/gateway";
import { invalidArgument } from "./errors.ts";
import { messageIdOf, toRecords } from "./records.ts";
import type { Call, Topic } from "./resources/registries.ts";
import type { Services } from "./services.ts";
import type { publishRequest } from "./wire/messages.ts";
import type { Decoded } from "./wire/schema.ts";

type Request = Decoded<typeof publishRequest>;

/**
 * Handles a Publish request.
 * @returns the messages' ids.
 * @throws if any message failed; others may have been stored.
 */
export async function publish(services: Services, call: Call, request: Request): Promise<string[]> {
  const { registries, topics } = services;
  const { gateway, topics: registry } = registries;
  const topic = await topics.find(call, request.topic, "write", true);
  if (request.messages.length === 0) throw invalidArgument("the request has no message");
  const messages = topic.attributes.schemaSettings ? await validated(services, call, topic, request) : request.messages;
  const records = toRecords(messages, topic);
  // A record that failed alone would let later ones of its key overtake it.
  const { config } = await gateway.topic(topic.topic);
  const rules = new RecordRules(config, () => gateway.ports.clock.wallMs());
  for (const [at, record] of records.entries()) {
    const failure = rules.check(record);
    if (failure !== undefined) throw invalidArgument(`message ${at} does not suit ${topic.topic}: ${failure.message}`);
  }
  return (await registry.send(call.caller, topic, records)).map((result) => {
    if (result instanceof Error) throw result;
    return messageIdOf(result);
  });
}

/**
 * Validates messages against the topic's schema. Only its current settings may reject a message, since another
 * node may just have changed them.
 */
async function validated({ topics, schemas }: Services, call: Call, cached: Topic, { messages }: Request) {
  const validate = async ({ attributes: { schemaSettings } }: Topic) =>
    schemaSettings ? schemas.validate(call, schemaSettings, messages) : messages;
  try {
    return await validate(cached);
  } catch (error) {
    const current = await topics.find(call, cached.name, "write");
    if (current.attributes === cached.attributes) throw error;
    return validate(current);
  }
}
