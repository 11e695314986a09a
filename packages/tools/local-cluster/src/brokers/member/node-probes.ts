// Combines the probes and metrics of a node's brokers, for the first broker's HTTP listener.

import { setTimeout as delay } from "node:timers/promises";
import type { NodeId } from "@varve/model";
import type { Observed, ReadinessCheck } from "@varve/server";
import type { Probe, ProbeResults, SupervisorCalls, Survey } from "../protocol.ts";
import { mergeMetrics } from "./merge-metrics.ts";

const missing = { silent: "does not respond", absent: "is starting" } as const;
/**
 * How long the first broker waits for the supervisor to probe the others. It is longer than the supervisor waits
 * for a broker.
 */
const surveyMsMax = 4_000;
/** The metrics text that stands in for a broker that reports none. */
const notReady = "# TYPE varve_ready gauge\nvarve_ready 0\n";
const supervisorHangs: ReadinessCheck = { name: "brokers", problem: "the node's supervisor does not respond" };

export function observeNode(firstId: NodeId, own: Observed, supervisor: Pick<SupervisorCalls, "survey">): Observed {
  /** Asks the supervisor to probe the node's other brokers. Undefined if the supervisor hangs. */
  const survey = <Name extends Probe>(probe: Name): Promise<Survey<ProbeResults[Name]> | undefined> =>
    Promise.race([supervisor.survey(probe), delay(surveyMsMax, undefined, { ref: false })]);
  async function checks(
    probe: "readiness" | "stop",
    local: ReturnType<Observed["readiness"]>,
  ): Promise<readonly ReadinessCheck[]> {
    const [result, others] = await Promise.all([local, survey(probe)]);
    if (others === undefined) return [...result, supervisorHangs];
    return mergeChecks([{ brokerId: firstId, kind: "ok", result }, ...others]);
  }
  return {
    ...own,
    async liveness() {
      // The supervisor restarts the brokers, so only its own hang needs an orchestrator.
      return [(await survey("liveness")) === undefined ? supervisorHangs : presenceCheck([])];
    },
    readiness: () => checks("readiness", own.readiness()),
    stopChecks: () => checks("stop", own.stopChecks()),
    async exposeMetrics() {
      const [{ contentType, text }, others] = await Promise.all([own.exposeMetrics(), survey("metrics")]);
      // Alerts must see that the node is not ready.
      if (others === undefined)
        return { contentType, text: mergeMetrics([[firstId, text.replace(/^(varve_ready\S*) 1$/m, "$1 0")]]) };
      const scrapes = others
        .filter(({ kind }) => kind !== "deferred")
        .map((one) => [one.brokerId, one.kind === "ok" ? one.result : notReady] as const);
      return { contentType, text: mergeMetrics([[firstId, text], ...scrapes]) };
    },
  };
}

/**
 * Merges the health checks of a node's brokers into one per name, so that `?exclude` works as on a node with one
 * broker.
 */
function mergeChecks(survey: Survey<readonly ReadinessCheck[]>): readonly ReadinessCheck[] {
  const all = survey.flatMap((one) =>
    one.kind === "ok" ? one.result.map((check) => ({ ...check, brokerId: one.brokerId })) : [],
  );
  const merged = [...new Set(all.map(({ name }) => name))].map((name) => {
    const checks = all.filter((check) => check.name === name);
    const textOf = (field: "problem" | "note") =>
      joined(
        checks.flatMap((check) => (check[field] === undefined ? [] : `broker ${check.brokerId}: ${check[field]}`)),
      );
    return { name, problem: textOf("problem"), note: textOf("note"), isCatchUp: checks[0]!.isCatchUp === true };
  });
  return [...merged, presenceCheck(survey)];
}

function presenceCheck(survey: Survey<unknown>): ReadinessCheck {
  const deferred = survey.filter(({ kind }) => kind === "deferred").map(({ brokerId }) => brokerId);
  return {
    name: "brokers",
    problem: joined(
      survey.flatMap(({ kind, brokerId }) =>
        kind === "silent" || kind === "absent" ? `broker ${brokerId} ${missing[kind]}` : [],
      ),
    ),
    note: deferred.length === 0 ? undefined : `new brokers that have yet to join: ${deferred.join(", ")}`,
  };
}

function joined(texts: readonly string[]): string | undefined {
  return texts.join("; ") || undefined;
}
