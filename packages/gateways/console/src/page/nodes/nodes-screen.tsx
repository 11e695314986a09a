// The nodes, the controller quorum, and the running or last balance.

import type { BalanceStatus, NodeList, NodeRow } from "@varve/rest-api";
import { request } from "../api/request.ts";
import { pollMs, useResource } from "../api/use-resource.ts";
import { PermittedButton } from "../shell/permitted.tsx";
import { count, plural } from "../text/format.ts";
import { CopyCli } from "../ui/copy-cli.tsx";
import { FormDialog, useDialog } from "../ui/dialog.tsx";
import { Badge, Card, PageHeader } from "../ui/page.tsx";
import { actionColumn } from "../ui/row-action.tsx";
import { Empty, Loaded } from "../ui/states.tsx";
import { column, numberColumn, Pager, Table } from "../ui/table.tsx";
import { showToast } from "../ui/toast.tsx";
import { alterCluster, BalanceProgress } from "./balance-progress.tsx";
import { MemoryCard } from "./memory-card.tsx";
import { nodeColumns } from "./node-columns.tsx";
import { PlanDialog } from "./plan-dialog.tsx";

export function NodesScreen() {
  const list = useResource<NodeList>("/cluster/nodes", pollMs);
  const balance = useResource<{ status: BalanceStatus | null }>("/cluster/balance", pollMs);
  const { dialog, show } = useDialog();
  // Progress that could not be refreshed says nothing about the present.
  const status = balance.problem === undefined ? balance.data?.status : undefined;
  const progress = status && <BalanceProgress status={status} show={show} />;
  const hasDomains = list.data?.nodes.some(({ rack, host }) => rack || host);
  const actions = actionColumn<NodeRow>(
    ({ nodeId, isBroker }) =>
      isBroker && (
        <PermittedButton
          label="Decommission"
          subject={`node ${nodeId}`}
          need={alterCluster}
          onClick={() => show(<PlanDialog leaving={nodeId} hasDomains={hasDomains} running={status} />)}
        />
      ),
  );
  return (
    <>
      <PageHeader title="Nodes">
        <CopyCli command={() => ({ path: "cluster nodes" })} />
        <PermittedButton label="Elect leaders" need={alterCluster} onClick={() => show(<ElectDialog />)} />
        <PermittedButton
          label="Balance"
          need={alterCluster}
          class="primary"
          onClick={() => show(<PlanDialog running={status} />)}
        />
      </PageHeader>
      {status?.state === "running" && progress}
      <Loaded resource={list}>
        {(data) => (
          <>
            <section class="card nodes" aria-label="Nodes">
              <Table
                columns={[...nodeColumns(data.isStale), ...(data.nodes.length > 1 ? [actions] : [])]}
                rows={data.nodes}
              />
            </section>
            <MemoryCard nodes={data.nodes} />
            <Quorum list={data} />
          </>
        )}
      </Loaded>
      {status?.state !== "running" && progress}
      {dialog}
    </>
  );
}

type Member = NonNullable<NodeList["quorum"]>["replicas"][number];

function Quorum({ list: { quorum, nodes, featureLevel } }: { list: NodeList }) {
  const isUp = ({ nodeId }: Member) => nodes.find((node) => node.nodeId === nodeId)?.isUp !== false;
  if (quorum === null) {
    return (
      <Card title="Controller quorum">
        <Empty title="No controller responds as the active one">
          Metadata changes and leader elections wait until a majority of the controllers is up.
        </Empty>
      </Card>
    );
  }
  const { leaderId, term, commitIndex, replicas } = quorum;
  const voters = replicas.filter(({ isVoter }) => isVoter);
  const spare = voters.filter(isUp).length - (Math.floor(voters.length / 2) + 1);
  const columns = [
    column<Member>("Controller", ({ nodeId }) => <strong>Node {nodeId}</strong>),
    column<Member>("State", (member) => {
      if (!isUp(member)) return <Badge tone="bad">Down</Badge>;
      if (member.nodeId === leaderId) return <Badge tone="good">Active</Badge>;
      return member.isVoter ? <Badge tone="plain">Standby</Badge> : <Badge tone="warn">Catching up</Badge>;
    }),
    // The index is 0 until the member has responded to this leader.
    numberColumn<Member>("Entries behind", ({ matchIndex }) =>
      matchIndex === 0 ? null : Math.max(0, commitIndex - matchIndex),
    ),
  ];
  const tolerance = (
    <Badge tone={spare > 0 || voters.length === 1 ? "plain" : "warn"}>
      {spare > 0 ? `Tolerates ${plural(spare, "failure")}` : "Tolerates no failure"}
    </Badge>
  );
  return (
    <Card title="Controller quorum" actions={tolerance}>
      <Table columns={columns} rows={replicas} />
      <Pager summary={`Term ${count(term)} · commit index ${count(commitIndex)} · feature level ${featureLevel}`} />
    </Card>
  );
}

function ElectDialog() {
  const elect = async () => {
    const { elected } = await request<{ elected: number }>("POST", "/cluster/elections", {});
    showToast(
      elected > 0
        ? `Elected the preferred leader of ${plural(elected, "partition")}`
        : "Nothing changed. Each preferred replica already leads, or is down, draining or not in sync.",
    );
  };
  return (
    <FormDialog
      title="Elect preferred leaders?"
      submitLabel="Elect"
      command={() => ({ path: "partition elect" })}
      onSubmit={elect}
    >
      <p>
        Each partition's first replica becomes its leader, if it is in sync. No data moves, and clients follow by
        themselves.
      </p>
    </FormDialog>
  );
}
