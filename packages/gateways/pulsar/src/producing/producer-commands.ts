// Serves one connection's commands for producers.

import { uuidToText } from "@varve/model";
import type { CommandContext } from "../command-context.ts";
import { Endpoints } from "../endpoints.ts";
import { notAllowed } from "../errors.ts";
import { LedPartition } from "../led-partition.ts";
import { pulsarNameLengthMax } from "../limits.ts";
import { requireAccess } from "../topics.ts";
import type { Command } from "../wire/commands.ts";
import type { Producer } from "./producer.ts";

export class ProducerCommands {
  readonly producers: Endpoints<Producer>;
  readonly #context: CommandContext;

  constructor(context: CommandContext) {
    this.#context = context;
    this.producers = new Endpoints(context.account, (producerId, partition, cause) => {
      context.logDisconnect(partition, cause);
      context.client.reply("closeProducer", { producerId, requestId: -1 });
    });
  }

  open(command: Command<"producer">): void {
    const { node, client, requests } = this.#context;
    const { gateway, broker } = node;
    const { caller } = client;
    const { producerId, requestId, epoch = 0, isNamedByUser = true, accessMode = 0, initialSubscription } = command;
    requests.serve(requestId, async (signal) => {
      if (accessMode !== 0) throw notAllowed("Varve supports only the producer access mode Shared");
      const name = command.name || `varve-${uuidToText(gateway.ports.entropy.bytes(16))}`;
      if (name.length > pulsarNameLengthMax)
        throw notAllowed(`a producer's name has at most ${pulsarNameLengthMax} characters`);
      let schemaVersion: Uint8Array | undefined;
      const { lastSequenceId } = await this.producers.open(producerId, async (disconnect) => {
        const topicName = node.topics.resolve(command.topic);
        requireAccess(caller, "write", topicName.topic);
        const place = await node.topics.open(caller, topicName, true, signal);
        const partition = new LedPartition(gateway, broker, place);
        await node.topics.recordNamespace(place);
        schemaVersion = await node.schemas.add(place, command.schema, signal);
        if (initialSubscription)
          await node.subscriptions.ensure(caller, place, initialSubscription, "earliest", signal);
        const maySkip = isNamedByUser && !client.reordersSends;
        const request = { client, partition, name, isNamedByUser, maySkip, epoch, disconnect };
        return { endpoint: await node.producers.open(request, signal), partition };
      });
      client.reply("producerSuccess", { requestId, name, lastSequenceId, schemaVersion });
    });
  }

  /** Ignores the sends of a producer that the node has closed. The client repeats them. @throws {FrameError} */
  send(command: Command<"send">, rest: Uint8Array): void {
    this.producers.get(command.producerId)?.endpoint.send(command, rest);
  }

  close({ producerId, requestId }: Command<"closeProducer">): void {
    const { client, requests } = this.#context;
    requests.serve(requestId, async () => {
      await this.producers.close(producerId);
      client.reply("success", { requestId });
    });
  }
}
