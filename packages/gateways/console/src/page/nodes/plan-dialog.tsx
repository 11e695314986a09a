// Previews a balance or a decommission, and starts it.

import type { BalancePreview, BalanceStatus } from "@varve/rest-api";
import { useState } from "preact/hooks";
import { preview, request } from "../api/request.ts";
import { usePlanAtOnce } from "../api/use-plan.ts";
import { byteRateText } from "../text/byte-rate.ts";
import { bytes, count, plural } from "../text/format.ts";
import { useFields } from "../ui/controls.tsx";
import { FormDialog } from "../ui/dialog.tsx";
import { Loading, Notice, ProblemNotice, planChanged } from "../ui/states.tsx";
import { type Column, column, numberColumn, Table } from "../ui/table.tsx";
import { parseThrottle, ThrottleField } from "./balance-progress.tsx";

interface PlanProps {
  /** The broker to decommission. */
  readonly leaving?: number;
  /** Whether the nodes have racks or hosts configured, over which a plan spreads each partition's replicas. */
  readonly hasDomains?: boolean | undefined;
  readonly running: BalanceStatus | null | undefined;
}

export function PlanDialog({ leaving, hasDomains, running }: PlanProps) {
  const current = running?.state === "running" ? running : undefined;
  const [{ throttle }, bind] = useFields({
    throttle: byteRateText(current?.throttleBytesPerSecond ?? null),
  });
  const [allowSharedRacks, setAllowSharedRacks] = useState(false);
  const isBalance = leaving === undefined;
  const goal = isBalance ? {} : { decommission: [leaving], allowSharedRacks };
  const { plan, problem, hasChanged, submit } = usePlanAtOnce<BalancePreview>({
    inputs: goal,
    preview: () => preview("/cluster/balance", { ...goal, dryRun: true }),
    effectOf: (to) => [to.moves, to.leaderChanges, to.changes.map((one) => [one.topic, one.partition, one.after])],
    apply: () => request("POST", "/cluster/balance", { ...goal, throttleBytesPerSecond: parseThrottle(throttle) }),
  });
  const hasWork = plan !== undefined && (!isBalance || plan.moves + plan.leaderChanges > 0);
  const command = () => {
    // Without the flag, the rate of a running plan would stay.
    const flags = { throttle: byteRateText(parseThrottle(throttle)) || (current && "0") };
    return isBalance
      ? { path: "cluster balance", flags: { ...flags, yes: true } }
      : {
          path: "cluster decommission",
          args: [`${leaving}`],
          flags: { ...flags, "allow-shared-racks": allowSharedRacks },
        };
  };
  return (
    <FormDialog
      title={isBalance ? "Balance the cluster" : `Decommission node ${leaving}?`}
      submitLabel={isBalance ? "Start" : "Decommission"}
      isDestructive={!isBalance}
      isDisabled={!hasWork}
      confirmation={hasWork && !isBalance && { noun: "node's id", text: `${leaving}` }}
      command={command}
      onSubmit={submit}
    >
      <p>
        {isBalance
          ? "Evens out replicas, bytes and leaders over the brokers, while clients keep running."
          : "Moves all its replicas to other brokers, and then removes it from the cluster."}
      </p>
      {plan === undefined && problem === undefined && <Loading />}
      <ProblemNotice problem={problem} />
      {hasChanged && planChanged}
      {plan && (hasWork ? <Preview plan={plan} /> : <Notice tone="good">The cluster is balanced.</Notice>)}
      {hasDomains && (allowSharedRacks || problem?.code === "INVALID_REPLICA_ASSIGNMENT") && (
        <label class="check">
          <input type="checkbox" checked={allowSharedRacks} onChange={() => setAllowSharedRacks(!allowSharedRacks)} />
          Allow a partition to end up in fewer racks or hosts
        </label>
      )}
      {hasWork && current && (
        <Notice tone="info">
          This {current.goal === "decommission" ? "extends" : "replaces"} the running {current.goal}.
        </Notice>
      )}
      {hasWork && <ThrottleField {...bind("throttle")} />}
    </FormDialog>
  );
}

type Broker = BalancePreview["brokers"][number];
type Change = BalancePreview["changes"][number];

function loadColumn(title: string, field: keyof Broker["before"], format = count): Column<Broker> {
  const cell = ({ before, after }: Broker) =>
    before[field] === after[field] ? (
      format(after[field])
    ) : (
      <span class="nowrap">
        <span class="muted">{format(before[field])} →</span> <strong>{format(after[field])}</strong>
      </span>
    );
  return { title, isNumeric: true, cell };
}

const brokerColumns = [
  column<Broker>("Broker", ({ brokerId }) => `Node ${brokerId}`),
  loadColumn("Replicas", "replicas"),
  loadColumn("Preferred leaders", "leaders"),
  loadColumn("Data", "bytes", bytes),
];
const changeColumns = [
  column<Change>("Topic and partition", ({ topic, partition }) => `${topic}-${partition}`),
  column<Change>("Replicas", ({ before, after }) => (
    <span class="nowrap">
      <span class="muted">{before.join(", ")} →</span> {after.join(", ")}
    </span>
  )),
  numberColumn<Change>("Size", (change) => change.bytes, bytes),
];

function Preview({ plan }: { plan: BalancePreview }) {
  return (
    <>
      <strong>
        Copies {plural(plan.moves, "replica")} ({bytes(plan.bytes)}) and changes{" "}
        {plural(plan.leaderChanges, "preferred leader")}.
      </strong>
      <div class="card">
        <Table columns={brokerColumns} rows={plan.brokers} />
      </div>
      {plan.changes.length > 0 && (
        <details class="folded">
          <summary>Partitions that change</summary>
          <div class="card">
            <Table columns={changeColumns} rows={plan.changes} />
          </div>
        </details>
      )}
    </>
  );
}
