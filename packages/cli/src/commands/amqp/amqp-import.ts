// `varve amqp import`: previews and loads a RabbitMQ export.

import type { AmqpArguments, AmqpDeclarations, AmqpOutcome, AmqpOutcomes } from "@varve/client";
import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import type { connectionFlags, formatFlags, timeoutFlags } from "../../definition/flag-tables.ts";
import { exitCodes } from "../../failures/exit-codes.ts";
import { counted, grouped, table } from "../../terminal/table.ts";
import { exitOfPlan, isApproved } from "../plan.ts";
import { readDefinitionsFile } from "./definitions-file.ts";
import type { importFlags } from "./flags.ts";
import { type Omission, planImport } from "./import-plan.ts";
import { argumentsText, bindingName } from "./text.ts";

type Flags = typeof formatFlags & typeof connectionFlags & typeof timeoutFlags & typeof importFlags;

interface Row extends AmqpOutcome {
  readonly kind: "exchange" | "queue" | "binding";
  readonly virtualHost: string;
  readonly name: string;
  readonly arguments: AmqpArguments;
  readonly policy?: AmqpArguments;
}

const progressIntervalMs = 5_000;

export async function run(invocation: Invocation<Flags>): Promise<number> {
  const { args, flags, output, say, signal } = invocation;
  const { declarations, omissions } = planImport(await readDefinitionsFile(args[0]!, signal), flags.vhost);
  const isApplied = isApproved(flags);
  const total = Object.values(declarations).flat().length;
  let saidMs = performance.now();
  const onProgress = (count: number) => {
    if (performance.now() - saidMs < progressIntervalMs) return;
    saidMs = performance.now();
    say(`${isApplied ? "imported" : "checked"} ${grouped(count)} of ${grouped(total)}`);
  };
  const outcomes = await withCluster(invocation, ({ admin }) =>
    admin.amqp.declare(declarations, { validateOnly: !isApplied, onProgress, signal }),
  );
  const rows = rowsOf(declarations, outcomes);
  const accepted = rows.filter(({ problem }) => problem === undefined);
  const rejected = rows.flatMap(({ kind, virtualHost, name, problem: reason }) =>
    reason === undefined ? [] : { kind, virtualHost, name, reason },
  );
  if (flags.format === "json")
    output.json({ isApplied, declarations: accepted.map(rowJson), rejected, notCarriedOver: omissions });
  else output.print(reportText(accepted, rejected, omissions, isApplied));

  if (!isApplied) return exitOfPlan(invocation, "nothing was changed; add --yes to import");
  if (rejected.length === 0) return exitCodes.ok.code;
  if (accepted.length > 0) return exitCodes.partial.code;
  return exitCodes[rows.some(({ isDenied }) => isDenied) ? "denied" : "failed"].code;
}

function rowsOf({ exchanges, queues, bindings }: AmqpDeclarations, outcomes: AmqpOutcomes): Row[] {
  return [
    ...exchanges.map((one, at): Row => ({ kind: "exchange", ...one, ...outcomes.exchanges[at]! })),
    ...queues.map((one, at): Row => ({ kind: "queue", ...one, ...outcomes.queues[at]! })),
    ...bindings.map((one, at): Row => ({ kind: "binding", name: bindingName(one), ...one, ...outcomes.bindings[at]! })),
  ];
}

function rowJson({ problem: _problem, isDenied: _isDenied, topic, adoptsTopic, ...row }: Row): object {
  return row.kind === "queue" ? { ...row, topic: topic ?? null, adoptsTopic } : row;
}

function reportText(
  accepted: readonly Row[],
  rejected: readonly Omission[],
  omissions: readonly Omission[],
  isApplied: boolean,
): string {
  const section = (title: string, last: string, rows: readonly (readonly string[])[]) =>
    rows.length === 0 ? [] : [`${title}:\n${table(["KIND", "VHOST", "NAME", last], rows)}`];
  const omissionCells = ({ kind, virtualHost, name, reason }: Omission) => [kind, virtualHost ?? "-", name, reason];
  const created = accepted.filter(({ isNew }) => isNew);
  const counts = ["exchange", "queue", "binding"].map((kind) =>
    counted(created.filter((row) => row.kind === kind).length, kind),
  );
  const summary = [
    `${isApplied ? "created" : "would create"} ${counts.join(", ")}`,
    `${grouped(accepted.length - created.length)} unchanged`,
    `${grouped(rejected.length)} rejected`,
    `${grouped(omissions.length)} not carried over`,
  ];
  return [
    ...section(isApplied ? "Created" : "To create", "DETAILS", created.map(createdCells)),
    ...section("Not carried over", "REASON", omissions.map(omissionCells)),
    ...section("Rejected", "REASON", rejected.map(omissionCells)),
    summary.join("; "),
  ].join("\n\n");
}

function createdCells(row: Row): readonly string[] {
  const { kind, virtualHost, name, topic, adoptsTopic } = row;
  const storage = adoptsTopic ? `takes the existing topic ${topic} and its records` : topic && `topic ${topic}`;
  return [kind, virtualHost, name, [storage, argumentsText(row, row.ignoredArguments)].filter(Boolean).join(", ")];
}
