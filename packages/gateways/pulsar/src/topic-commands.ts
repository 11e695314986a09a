// Serves the commands that name a topic, which any node responds to: lookups, listings and schemas.

import type { CommandContext } from "./command-context.ts";
import { notAllowed } from "./errors.ts";
import { pulsarMessageBytesMax } from "./limits.ts";
import { requireAccess } from "./topics.ts";
import { type Command, lookupOutcomes } from "./wire/commands.ts";

const nonPersistentMode = 1;

/**
 * Tells a client a topic's number of partitions. One with a single partition is unpartitioned in Pulsar's terms.
 * Clients ask this first, so creating the topic now lets their lookup find its leader.
 */
export function countPartitions({ node, client, requests }: CommandContext, command: Command<"partitions">): void {
  const { requestId, mayCreate = true } = command;
  requests.run(
    async (signal) => {
      const name = node.topics.resolve(command.topic);
      const place = await node.topics.open(client.caller, name, mayCreate, signal);
      const count = name.partition === undefined ? place.partitionCount : 1;
      client.reply("partitionsResponse", { requestId, count: count === 1 ? 0 : count, hasFailed: false });
    },
    (error) => client.reply("partitionsResponse", { requestId, hasFailed: true, ...error.fields }),
  );
}

export function lookUp(
  { node, client, requests, isTls, isExternal }: CommandContext,
  { topic, requestId, listenerName }: Command<"lookup">,
): void {
  if (listenerName) node.gateway.ignoredOptions.warn("pulsar", "client option", "listenerName");
  requests.run(
    async (signal) => {
      const place = await node.topics.locate(client.caller, topic);
      const { address, usesServiceUrl } = await node.lookup.ownerOf(place, isExternal, signal);
      const urls = { url: `pulsar://${address}`, tlsUrl: isTls ? `pulsar+ssl://${address}` : undefined };
      const outcome = lookupOutcomes.connect;
      client.reply("lookupResponse", { requestId, outcome, ...urls, isAuthoritative: true, usesServiceUrl });
    },
    (error) => client.reply("lookupResponse", { requestId, outcome: lookupOutcomes.failed, ...error.fields }),
  );
}

/** Lists a namespace's topics for a pattern subscription. The client applies its pattern itself. */
export function listTopics({ node, client, requests }: CommandContext, command: Command<"listTopics">): void {
  const { requestId, namespace, mode } = command;
  requests.serve(requestId, async () => {
    const topics = mode === nonPersistentMode ? [] : node.topics.list(client.caller, namespace);
    if (topics.reduce((bytes, name) => bytes + name.length + 3, 0) > pulsarMessageBytesMax)
      throw notAllowed(`the names of the namespace's ${topics.length} topics do not fit into a frame`);
    client.reply("listTopicsResponse", { requestId, topics });
  });
}

export function getSchema({ node, client, requests }: CommandContext, command: Command<"getSchema">): void {
  const { requestId, topic, version } = command;
  requests.run(
    async (signal) => {
      const place = await node.topics.get(client.caller, node.topics.resolve(topic));
      client.reply("getSchemaResponse", { requestId, ...(await node.schemas.get(place, version, signal)) });
    },
    (error) => client.reply("getSchemaResponse", { requestId, ...error.fields }),
  );
}

export function addSchema({ node, client, requests }: CommandContext, command: Command<"addSchema">): void {
  const { requestId, topic, schema } = command;
  requests.run(
    async (signal) => {
      const place = await node.topics.get(client.caller, node.topics.resolve(topic));
      requireAccess(client.caller, "write", place);
      client.reply("addSchemaResponse", { requestId, version: await node.schemas.add(place, schema, signal) });
    },
    (error) => client.reply("addSchemaResponse", { requestId, ...error.fields }),
  );
}
