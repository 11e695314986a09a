// Amazon SQS, in its JSON and query protocols, and SNS, on named queues. Manual: docs/sqs.md.

import type { StartProtocol } from "@varve/gateway";
import { serveHttp } from "@varve/listener";
import { invariant } from "@varve/model";
import { Policies } from "./access/policies.ts";
import { secureTransportTest } from "./access/secure-transport.ts";
import { apis } from "./apis.ts";
import type { SqsNode } from "./call.ts";
import { Deduplication } from "./messages/deduplication.ts";
import { ReceiveAttempts } from "./messages/receive-attempts.ts";
import { type QueueDefinition, queuesTable } from "./queues/definition.ts";
import { MoveTasks, movesTable } from "./queues/move-tasks.ts";
import { RecentFindings } from "./recent-findings.ts";
import { SqsService } from "./service.ts";
import { GroupSequencer } from "./sns/group-sequencer.ts";
import { Outbox } from "./sns/outbox.ts";
import { OutboxSweeper } from "./sns/outbox-sweeper.ts";
import { Stalls } from "./sns/stalls.ts";
import { openSns, type Sns } from "./sns/topics.ts";
import { strictActions } from "./strict/actions.ts";
import { Cooldowns } from "./strict/cooldowns.ts";

export const start: StartProtocol = (context) => {
  const { gateway, catalog, config, broker } = context;
  const { clock, entropy, hashing, logger, metrics } = gateway.ports;
  invariant(hashing !== undefined, "the SQS gateway needs the hashing port");
  const ports = { clock, entropy, hashing };
  const named = gateway.named(catalog);
  const queues = named.registry<QueueDefinition>("sqs", queuesTable, (name) => ({ topic: name, group: name }));
  const findings = new RecentFindings(clock);
  broker.addHealthSource(() => findings.list());
  let sns: Sns | undefined;
  const node: SqsNode = {
    ports,
    isStrict: config["sqs.strict"],
    topicOf: gateway.topicOf,
    permissionsOf: gateway.permissionsOf,
    client: gateway.node,
    queues,
    deduplication: new Deduplication(catalog, ports),
    attempts: new ReceiveAttempts(gateway, catalog, queues, ports),
    moves: new MoveTasks(named.table(movesTable), ports, logger),
    policies: new Policies(context, findings),
    sequencer: new GroupSequencer(context),
    outbox: new Outbox(catalog, clock),
    stalls: new Stalls(clock),
    sns: () => (sns ??= openSns(gateway, named, findings)),
    ignore: (kind, name) => gateway.ignoredOptions.warn("sqs", kind, name),
  };
  const allowedHosts = config["gateway.allowed.hosts"];
  const served = node.isStrict ? { ...apis, SQS: strictActions(new Cooldowns(catalog, ports)) } : apis;
  return serveHttp(
    new SqsService({
      node,
      sweeper: new OutboxSweeper(context, node),
      isSecure: secureTransportTest(config["gateway.trusted.proxies"]),
      apis: served,
      metrics,
      allowedHosts,
      checksSignatures: config["access.control"] !== "off",
    }),
    gateway.memory,
  );
};
