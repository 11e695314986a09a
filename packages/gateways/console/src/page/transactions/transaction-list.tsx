// Lists transactions, the open ones by default, and aborts one.

import type { TransactionRow } from "@varve/rest-api";
import { request } from "../api/request.ts";
import { url } from "../api/url.ts";
import { PermittedButton } from "../shell/permitted.tsx";
import { setQuery, useRoute } from "../shell/router.ts";
import { duration, plural } from "../text/format.ts";
import { Segmented } from "../ui/controls.tsx";
import { CopyCli } from "../ui/copy-cli.tsx";
import { FormDialog, useDialog } from "../ui/dialog.tsx";
import { Badge, PageHeader, type Tone } from "../ui/page.tsx";
import { actionColumn } from "../ui/row-action.tsx";
import { SearchList } from "../ui/search-list.tsx";
import { column } from "../ui/table.tsx";
import { showToast } from "../ui/toast.tsx";

const states: Readonly<Record<TransactionRow["state"], readonly [label: string, tone: Tone]>> = {
  Empty: ["Idle", "plain"],
  Ongoing: ["Open", "info"],
  PrepareCommit: ["Committing", "warn"],
  PrepareAbort: ["Aborting", "warn"],
  CompleteCommit: ["Committed", "good"],
  CompleteAbort: ["Aborted", "plain"],
};
const topicsShown = 3;
const partitionsShown = 8;

const columns = [
  column<TransactionRow>("Transactional id", ({ transactionalId, producerId }) => (
    <>
      <strong>{transactionalId}</strong>
      <small>producer {producerId}</small>
    </>
  )),
  column<TransactionRow>("State", ({ state }) => {
    const [label, tone] = states[state] ?? [state, "plain"];
    return <Badge tone={tone}>{label}</Badge>;
  }),
  column<TransactionRow>("Age", ({ ageMs, timeoutMs }) => (
    <>
      {duration(ageMs)}
      {ageMs !== null && timeoutMs !== undefined && <small class="aside">timeout {duration(timeoutMs)}</small>}
    </>
  )),
  column<TransactionRow>("Partitions", ({ partitions = [] }) => <Partitions partitions={partitions} />),
];

export function TransactionList() {
  const isAll = useRoute().query.all === "true";
  const { dialog, show } = useDialog();
  const actions = actionColumn<TransactionRow>(
    ({ transactionalId: id, state }) =>
      state === "Ongoing" && (
        <PermittedButton
          label="Abort"
          subject={id}
          need={{
            anyOf: [
              ["write", "transactional-id", id],
              ["alter", "cluster"],
            ],
          }}
          onClick={() => show(<AbortDialog id={id} />)}
        />
      ),
  );
  return (
    <>
      <PageHeader title="Transactions">
        <CopyCli command={() => ({ path: "txn list", flags: { open: !isAll } })} />
      </PageHeader>
      <SearchList
        kind="transaction"
        noun={isAll ? "transactional id" : "open transaction"}
        columns={[...columns, actions]}
        query={{ open: !isAll, details: true }}
        emptyHint="While a transaction is open, queues and read-committed consumers wait at its first record."
      >
        <Segmented
          label="Which transactions"
          options={["Open", "All"]}
          value={isAll ? "All" : "Open"}
          onChange={(choice) => setQuery({ all: choice === "All", after: undefined })}
        />
      </SearchList>
      {dialog}
    </>
  );
}

function Partitions({ partitions }: { partitions: NonNullable<TransactionRow["partitions"]> }) {
  const topics = [...new Set(partitions.map(({ topic }) => topic))].sort();
  if (topics.length === 0) return "–";
  const numbersOf = (name: string) => {
    const numbers = partitions.flatMap(({ topic, partition }) => (topic === name ? partition : []));
    return numbers.length > partitionsShown
      ? plural(numbers.length, "partition")
      : numbers.sort((a, b) => a - b).join(", ");
  };
  return (
    <div class="lines">
      {topics.slice(0, topicsShown).map((topic) => (
        <div key={topic}>
          <a href={url`#/topics/${topic}/partitions`}>{topic}</a> <span class="muted nowrap">[{numbersOf(topic)}]</span>
        </div>
      ))}
      {topics.length > topicsShown && <small>and {plural(topics.length - topicsShown, "more topic")}</small>}
    </div>
  );
}

function AbortDialog({ id }: { id: string }) {
  const abort = async () => {
    const { aborted } = await request<{ aborted: boolean }>("POST", url`/transactions/${id}/abort`);
    showToast(aborted ? `Aborted the transaction of ${id}` : "The transaction had already ended");
  };
  return (
    <FormDialog
      title={`Abort the transaction of ${id}?`}
      submitLabel="Abort transaction"
      isDestructive
      command={() => ({ path: "txn abort", args: [id], flags: { yes: true } })}
      onSubmit={abort}
    >
      <p>
        This aborts whichever transaction the id has open now, as a timeout would. Its records and offsets are
        discarded, and its producer gets an error and may start another.
      </p>
    </FormDialog>
  );
}
