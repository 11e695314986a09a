// The progress of a balance or decommission, with the dialogs that throttle and cancel it.

import type { BalanceStatus } from "@varve/rest-api";
import { useState } from "preact/hooks";
import { request } from "../api/request.ts";
import type { Need } from "../shell/permissions.ts";
import { PermittedButton } from "../shell/permitted.tsx";
import { byteRateText, parseByteRate } from "../text/byte-rate.ts";
import { bytes, count, duration, plural } from "../text/format.ts";
import { TextField } from "../ui/controls.tsx";
import { CopyCli } from "../ui/copy-cli.tsx";
import { FormDialog, type ShowDialog } from "../ui/dialog.tsx";
import { Badge, Card } from "../ui/page.tsx";
import { Notes, Notice } from "../ui/states.tsx";
import { RelativeTime } from "../ui/time.tsx";
import { showToast } from "../ui/toast.tsx";

export const alterCluster: Need = ["alter", "cluster"];

const tones = { running: "info", done: "good", cancelled: "plain" } as const;
/** The time without progress from which a rebalance is shown as stalled. A shorter time is normal between moves. */
const stalledMsMin = 30_000;

export function BalanceProgress({ status, show }: { status: BalanceStatus; show: ShowDialog }) {
  const { goal, state, leaving, movesDone, movesRunning, movesTotal, bytesDone, bytesTotal, stalledMs } = status;
  const rate = status.throttleBytesPerSecond;
  const isRunning = state === "running";
  const name =
    goal === "balance" ? "Balance" : `Decommission of node${leaving.length > 1 ? "s" : ""} ${leaving.join(", ")}`;
  const share = bytesTotal > 0 ? bytesDone / bytesTotal : movesDone / Math.max(1, movesTotal);
  return (
    <Card title={name} actions={<Badge tone={tones[state]}>{state}</Badge>}>
      <div class="padded stack tight">
        {isRunning && <progress aria-label="Progress" value={share} />}
        <p>
          <strong>
            {count(movesDone)} of {plural(movesTotal, "replica")} moved
          </strong>
          , {bytes(bytesDone)} of {bytes(bytesTotal)}
          {isRunning && ` · ${count(movesRunning)} moving · ${rate > 0 ? `at most ${bytes(rate)}/s` : "no throttle"}`}
          <small>
            Started {status.isAutomatic && "automatically "}
            <RelativeTime ms={status.startedMs} />
          </small>
        </p>
        {isRunning && stalledMs >= stalledMsMin && <Notice tone="warn">No progress for {duration(stalledMs)}.</Notice>}
        <Notes notes={status.obstacles} tone="warn" />
        {isRunning && (
          <div class="row">
            <PermittedButton
              label="Change throttle"
              need={alterCluster}
              onClick={() => show(<ThrottleDialog rate={rate} />)}
            />
            <PermittedButton label="Stop" need={alterCluster} onClick={() => show(<StopDialog goal={goal} />)} />
            <CopyCli command={() => ({ path: "cluster balance", flags: { status: true, wait: true } })} />
          </div>
        )}
      </div>
    </Card>
  );
}

export function ThrottleField(props: { value: string; onChange(value: string): void }) {
  const hint = "What each broker may send, and receive, per second for the moves, such as 50MB.";
  return <TextField label="Throttle" placeholder="No limit" hint={hint} {...props} />;
}

/** Parses a typed throttle into bytes per second, or 0 for no limit. */
export function parseThrottle(text: string): number {
  return parseByteRate("the throttle", text) ?? 0;
}

async function alterPlan(method: string, body?: object): Promise<void> {
  const { status } = await request<{ status: BalanceStatus | null }>(method, "/cluster/balance", body);
  if (status === null) showToast("The plan has already ended");
}

function ThrottleDialog({ rate }: { rate: number }) {
  const [text, setText] = useState(byteRateText(rate));
  return (
    <FormDialog
      title="Change throttle"
      submitLabel="Save"
      command={() => ({ path: "cluster balance", flags: { "set-throttle": byteRateText(parseThrottle(text)) || "0" } })}
      onSubmit={() => alterPlan("PATCH", { throttleBytesPerSecond: parseThrottle(text) })}
    >
      <ThrottleField value={text} onChange={setText} />
    </FormDialog>
  );
}

function StopDialog({ goal }: { goal: BalanceStatus["goal"] }) {
  return (
    <FormDialog
      title={`Stop the ${goal}?`}
      submitLabel={`Stop ${goal}`}
      isDestructive
      command={() => ({ path: "cluster balance", flags: { cancel: true } })}
      onSubmit={() => alterPlan("DELETE")}
    >
      <p>Running moves are reverted, and finished ones stay.</p>
    </FormDialog>
  );
}
