// `varve amqp ls`: lists the virtual hosts, exchanges, queues and bindings.

import { listedDeclarationsMax } from "@varve/api";
import type { Admin, AmqpBinding, AmqpExchange, AmqpListOptions, AmqpPage, AmqpQueue } from "@varve/client";
import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import type { connectionFlags, formatFlags, timeoutFlags } from "../../definition/flag-tables.ts";
import { shellWord } from "../../terminal/shell-word.ts";
import { grouped, table } from "../../terminal/table.ts";
import type { listFlags } from "./flags.ts";
import { argumentsText } from "./text.ts";

type Flags = typeof formatFlags & typeof connectionFlags & typeof timeoutFlags & typeof listFlags;
type Cells = readonly (string | number)[];

export async function run(invocation: Invocation<Flags>): Promise<number> {
  const { flags, output, say, signal } = invocation;
  const { vhost: virtualHost, kind, search, after, limit } = flags;
  const { virtualHosts, exchanges, queues, bindings, next } = await withCluster(invocation, ({ admin }) =>
    readPages(admin, { virtualHost, kind, search, after, signal }, limit),
  );
  if (flags.format === "json") {
    const bindingsJson = bindings.map((binding) => ({ ...binding, selector: binding.selector ?? null }));
    output.json({ virtualHosts, exchanges, queues: queues.map(queueJson), bindings: bindingsJson, next: next ?? null });
    return 0;
  }
  const section = (heads: readonly string[], rows: readonly Cells[]) =>
    rows.length === 0 ? [] : [table(["VHOST", ...heads], rows)];
  const hostCells = virtualHosts.map((host) => [host.name, host.exchanges, host.queues, host.bindings]);
  const sections = [
    ...section(["EXCHANGES", "QUEUES", "BINDINGS"], hostCells),
    ...section(["EXCHANGE", "TYPE", "FLAGS", "ARGUMENTS"], exchanges.map(exchangeCells)),
    ...section(["QUEUE", "TOPIC", "CONSUMERS", "FLAGS", "ARGUMENTS"], queues.map(queueCells)),
    ...section(["SOURCE", "DESTINATION", "ROUTING KEY", "ARGUMENTS"], bindings.map(bindingCells)),
  ];
  output.print(sections.join("\n\n") || "no exchanges, queues or bindings");
  if (next !== undefined) say(`listed ${grouped(limit)}; raise --limit, or continue with --after ${shellWord(next)}`);
  return 0;
}

/** Reads and joins pages of AMQP declarations, up to `limit` items. The counts come from the last page. */
async function readPages(admin: Admin, options: AmqpListOptions, limit: number): Promise<AmqpPage> {
  const all = { exchanges: [] as AmqpExchange[], queues: [] as AmqpQueue[], bindings: [] as AmqpBinding[] };
  for (let { after } = options, left = limit; ;) {
    const page = await admin.amqp.list({ ...options, after, limit: Math.min(listedDeclarationsMax, left) });
    all.exchanges.push(...page.exchanges);
    all.queues.push(...page.queues);
    all.bindings.push(...page.bindings);
    left -= page.exchanges.length + page.queues.length + page.bindings.length;
    after = page.next;
    if (after === undefined || left <= 0) return { ...page, ...all };
  }
}

function queueJson(queue: AmqpQueue): object {
  const { topic = null, groupId = null, consumers = null, nodeId = null } = queue;
  return { ...queue, topic, groupId, consumers, nodeId };
}

function flagsText({ isDurable, isAutoDelete }: AmqpExchange | AmqpQueue, other: string | false): string {
  return [isDurable && "durable", isAutoDelete && "auto-delete", other].filter(Boolean).join(", ") || "-";
}

function exchangeCells(exchange: AmqpExchange): Cells {
  const { virtualHost, name, type, isInternal, ignoredArguments } = exchange;
  const flags = flagsText(exchange, isInternal && "internal");
  return [virtualHost, name, type, flags, argumentsText(exchange, ignoredArguments)];
}

function queueCells(queue: AmqpQueue): Cells {
  const { virtualHost, name, topic = "-", consumers = "-", isExclusive, nodeId, ignoredArguments } = queue;
  const flags = flagsText(queue, isExclusive && `exclusive on node ${nodeId ?? "-"}`);
  return [virtualHost, name, topic, consumers, flags, argumentsText(queue, ignoredArguments)];
}

function bindingCells(binding: AmqpBinding): Cells {
  const { virtualHost, source, destination, isToExchange, routingKey, selector } = binding;
  const details = [argumentsText(binding), selector && `selector ${selector}`].filter(Boolean).join(", ");
  return [virtualHost, source, `${isToExchange ? "exchange" : "queue"} ${destination}`, routingKey, details];
}
