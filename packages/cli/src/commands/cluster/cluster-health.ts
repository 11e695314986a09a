// `varve cluster health`: lists problems and warnings with advice, and exits with 7 if there are problems.

import type { ClusterHealth } from "@varve/client";
import { healthProblems, healthWarnings } from "@varve/client/tooling";
import { nodeClock, nodeTcp } from "@varve/runtime/node";
import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import type { connectionFlags, formatFlags, timeoutFlags } from "../../definition/flag-tables.ts";
import { exitCodes } from "../../failures/exit-codes.ts";
import { pollUntil } from "../../queries/polling.ts";
import { deadLetterFindings } from "../group/dead-letters.ts";
import { addressFindings, packetFindings } from "./address-findings.ts";
import type { healthFlags } from "./cluster-flags.ts";

type Flags = typeof formatFlags & typeof connectionFlags & typeof timeoutFlags & typeof healthFlags;

export async function run(invocation: Invocation<Flags>): Promise<number> {
  const { flags, output, signal } = invocation;
  const health = await withCluster(invocation, async (varve) => {
    const isDone = (seen: ClusterHealth) => !flags.wait || healthProblems(seen).length === 0;
    const check = async () => withAddresses(await varve.admin.describeHealth({ signal }), invocation);
    const last = await pollUntil(invocation, check, isDone, { timeoutMs: flags.timeout, signal });
    const more = await Promise.all([deadLetterFindings(varve, last, invocation), packetFindings(varve, last, signal)]);
    return { ...last, findings: [...(last.findings ?? []), ...more.flat()] };
  });
  const problems = healthProblems(health);
  const warnings = healthWarnings(health);
  if (flags.format === "json") {
    output.json({
      isHealthy: problems.length === 0,
      problems,
      warnings,
      ...health,
      controllerId: health.controllerId ?? null,
    });
  } else {
    if (problems.length === 0)
      output.print(
        `healthy: ${counted(health.brokers.length, "broker")}, ${counted(health.partitionCount, "partition")}, all in sync`,
      );
    for (const { what, next } of problems) output.print(`- ${what}\n  ${next}`);
    for (const { what, next } of warnings) output.print(`- warning: ${what}\n  ${next}`);
  }
  return problems.length === 0 ? exitCodes.ok.code : exitCodes.conditionNotMet.code;
}

/**
 * Dials the brokers' advertised addresses from this machine, and adds the warnings to the health report. Each
 * replaces what the brokers themselves have reported about the same broker's addresses.
 */
async function withAddresses(health: ClusterHealth, invocation: Invocation<Flags>): Promise<ClusterHealth> {
  const { clock, tcp } = invocation.ports?.client ?? { clock: nodeClock, tcp: nodeTcp };
  const own = await addressFindings(health, { clock, tcp, signal: invocation.signal });
  const others = (health.findings ?? []).filter(
    ({ kind, brokerId }) => !own.some((one) => one.kind === kind && one.brokerId === brokerId),
  );
  return { ...health, findings: [...others, ...own] };
}

function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? "" : "s"}`;
}
