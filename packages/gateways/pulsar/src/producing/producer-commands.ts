// Serves one connection's commands for producers.

import { uuidToText } from "@varve/model";
import type { CommandContext } from "../command-context.ts";
import { Endpoints } from "../endpoints.ts";
import { notAllowed, PulsarError } from "../errors.ts";
import { LedPartition } from "../led-partition.ts";
import { pulsarNameLengthMax } from "../limits.ts";
import { requireAccess } from "../topics.ts";
import { accessModes, type Command } from "../wire/commands.ts";
import type { Long } from "../wire/protobuf.ts";
import type { ProducerClaim } from "./claim.ts";

export class ProducerCommands {
  readonly producers: Endpoints<ProducerClaim>;
  readonly #context: CommandContext;

  constructor(context: CommandContext) {
    this.#context = context;
    this.producers = new Endpoints(context.account, (producerId, { endpoint, partition }, cause) => {
      context.logDisconnect(partition, cause);
      const { waitingRequest, isFenced } = endpoint;
      if (waitingRequest === undefined) context.client.reply("closeProducer", { producerId, requestId: -1 });
      else waitingRequest.fail(new PulsarError(isFenced ? "ProducerFenced" : "ServiceNotReady", cause));
    });
  }

  open(command: Command<"producer">): void {
    const { node, client, requests } = this.#context;
    const { gateway, broker } = node;
    const { caller } = client;
    const { producerId, requestId, epoch = 0, isNamedByUser = true, accessMode = 0, initialSubscription } = command;
    requests.serve(requestId, async (signal) => {
      const mode = accessModes[accessMode];
      if (mode === undefined) throw notAllowed(`the producer access mode ${accessMode} is unknown`);
      const name = command.name || `varve-${uuidToText(gateway.ports.entropy.bytes(16))}`;
      if (name.length > pulsarNameLengthMax)
        throw notAllowed(`a producer's name has at most ${pulsarNameLengthMax} characters`);
      let schemaVersion: Uint8Array | undefined;
      const respond = ({ producer, topicEpoch }: ProducerClaim) => {
        const state = { lastSequenceId: producer?.lastSequenceId, isReady: producer !== undefined };
        client.reply("producerSuccess", { requestId, name, schemaVersion, topicEpoch, ...state });
      };
      const claim = await this.producers.open(producerId, async (disconnect) => {
        const topicName = node.topics.resolve(command.topic);
        requireAccess(caller, "write", topicName);
        const place = await node.topics.open(caller, topicName, true, signal);
        const partition = new LedPartition(gateway, broker, place);
        await node.topics.recordNamespace(place);
        schemaVersion = await node.schemas.add(place, command.schema, signal);
        if (initialSubscription)
          await node.subscriptions.ensure(caller, place, initialSubscription, "earliest", signal);
        const hasGivenName = isNamedByUser && name === command.name;
        const maySkip = isNamedByUser && !client.reordersSends;
        const request = { client, partition, name, isNamedByUser, hasGivenName, maySkip, epoch, disconnect };
        const topicEpoch = mode === "Shared" ? undefined : command.topicEpoch;
        const promoted = (waiter: ProducerClaim) => this.#promote(producerId, waiter, respond);
        const { claim, mustWait } = node.producers.claim({ ...request, mode, topicEpoch, promoted });
        const fail = (error: PulsarError) => client.reply("error", { requestId, ...error.fields });
        if (mustWait) claim.waitingRequest = { fail };
        else await node.producers.start(claim, signal);
        return { endpoint: claim, partition };
      });
      respond(claim);
    });
  }

  /** Sends the final response to a producer that has waited for exclusive access. */
  #promote(producerId: Long, claim: ProducerClaim, respond: (claim: ProducerClaim) => void): void {
    const { node, requests } = this.#context;
    requests.run(
      async (signal) => {
        await node.producers.start(claim, signal);
        claim.waitingRequest = undefined;
        respond(claim);
      },
      (error) => {
        // Otherwise the client has closed it, or has been told.
        if (this.producers.get(producerId)?.endpoint !== claim) return;
        void this.producers.close(producerId);
        claim.waitingRequest?.fail(error);
      },
    );
  }

  /**
   * Handles a SEND. It ignores those of a producer that the node has closed, and the client repeats them.
   * @throws {FrameError}
   */
  send(command: Command<"send">, rest: Uint8Array): void {
    const claim = this.producers.get(command.producerId)?.endpoint;
    if (claim?.producer === undefined) return;
    claim.hasSent = true;
    claim.producer.send(command, rest);
  }

  close({ producerId, requestId }: Command<"closeProducer">): void {
    const { client, requests } = this.#context;
    requests.serve(requestId, async () => {
      await this.producers.close(producerId);
      client.reply("success", { requestId });
    });
  }
}
