// Publish: stores the messages of one request, and responds once all are durable.

import { RecordRules } from "@varve/gateway";
import { invalidArgument } from "./errors.ts";
import { messageIdOf, toRecords } from "./records.ts";
import type { Call } from "./resources/registries.ts";
import type { Services } from "./services.ts";
import type { publishRequest } from "./wire/messages.ts";
import type { Decoded } from "./wire/schema.ts";

/** @returns the messages' ids. @throws if any message failed; others may have been stored. */
export async function publish(
  { registries, topics, schemas }: Services,
  call: Call,
  request: Decoded<typeof publishRequest>,
): Promise<string[]> {
  const { gateway, topics: registry } = registries;
  const topic = await topics.find(call, request.topic, true);
  registry.require(call.caller, "write", topic);
  if (request.messages.length === 0) throw invalidArgument("the request has no message");
  const { schemaSettings } = topic.attributes;
  const messages = schemaSettings ? await schemas.validate(call, schemaSettings, request.messages) : request.messages;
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
