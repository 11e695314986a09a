// Lists the client connections of all nodes, and counts them by protocol.

import type { ConnectionRow, ConnectionList as Listing } from "@varve/rest-api";
import { useLayoutEffect } from "preact/hooks";
import { withQuery } from "../api/url.ts";
import { slowPollMs, useResource } from "../api/use-resource.ts";
import { setQuery, useRoute } from "../shell/router.ts";
import { visible } from "../text/fields.ts";
import { bytes, count, plural, sentence } from "../text/format.ts";
import { protocolTitle, protocolTitles } from "../text/protocols.ts";
import { Form, SelectField, TextField, useFields } from "../ui/controls.tsx";
import { CopyCli } from "../ui/copy-cli.tsx";
import { Badge, Card, Figures, PageHeader } from "../ui/page.tsx";
import { Empty, Loaded, Notice } from "../ui/states.tsx";
import { column, numberColumn, Pager, Table } from "../ui/table.tsx";
import { RelativeTime } from "../ui/time.tsx";
import { usePages } from "../ui/use-pages.ts";

type Filters = Readonly<Record<"protocol" | "clientId" | "user" | "nodeId", string>>;

const limit = 50;

const columns = [
  column<ConnectionRow>("Client", ({ clientId, address }) =>
    clientId === "" ? (
      address
    ) : (
      <>
        <strong>{visible(clientId)}</strong>
        <small>{address}</small>
      </>
    ),
  ),
  column<ConnectionRow>("Protocol", ({ protocol, isTls, isWebSocket }) => (
    <>
      {protocolTitle(protocol)}
      {isWebSocket && " over WebSocket"} {isTls && <Badge tone="good">TLS</Badge>}
    </>
  )),
  column<ConnectionRow>("User", ({ user }) => visible(user) || <span class="muted">no login</span>),
  numberColumn<ConnectionRow>("Node", ({ nodeId }) => nodeId, String),
  column<ConnectionRow>("Connected", ({ connectedAtMs }) => <RelativeTime ms={connectedAtMs} />),
  numberColumn<ConnectionRow>("Subscriptions", ({ subscriptions }) => subscriptions),
  numberColumn<ConnectionRow>("Lag", ({ lag }) => lag),
  numberColumn<ConnectionRow>("Received", ({ receivedBytes }) => receivedBytes, bytes),
  numberColumn<ConnectionRow>("Sent", ({ sentBytes }) => sentBytes, bytes),
];

export function ConnectionList() {
  const { protocol = "", clientId = "", user = "", nodeId = "" } = useRoute().query;
  const filters = { protocol, clientId, user, nodeId };
  const { after, movesTo } = usePages();
  const resource = useResource<Listing>(withQuery("/connections", { ...filters, after, limit }), slowPollMs);
  const flags = { protocol, "client-id": clientId, "of-user": user, node: nodeId };
  return (
    <>
      <PageHeader title="Connections">
        <CopyCli command={() => ({ path: "connection list", flags })} />
      </PageHeader>
      <FilterForm filters={filters} />
      <Loaded resource={resource}>
        {({ connections, counts, unreachable, next }) => {
          const byProtocol = Object.entries(counts).sort(([one], [other]) => one.localeCompare(other));
          const total = byProtocol.reduce((sum, [, connected]) => sum + connected, 0);
          const figures = byProtocol.map(([name, connected]) => [protocolTitle(name), count(connected)]);
          return (
            <>
              {unreachable.map(({ nodeId: missing, message }) => (
                <Notice key={missing} tone="warn">
                  The connections of node {missing} are missing. {sentence(message)}
                </Notice>
              ))}
              {total > 0 && <Figures figures={Object.fromEntries(figures)} />}
              <Card>
                <Table columns={columns} rows={connections} empty={<Empty title="No connections to show" />} />
                {total > 0 && <Pager summary={plural(total, "connection")} moves={movesTo(next)} />}
              </Card>
            </>
          );
        }}
      </Loaded>
    </>
  );
}

function FilterForm({ filters }: { filters: Filters }) {
  const [typed, bind, setTyped] = useFields(filters);
  useLayoutEffect(() => setTyped(filters), [JSON.stringify(filters)]);
  const apply = (protocol: string) => setQuery({ ...typed, protocol, after: undefined });
  return (
    <Form class="search-form connection-form" onSubmit={() => apply(filters.protocol)}>
      <TextField label="Client id starts with" type="search" {...bind("clientId")} />
      <SelectField label="Protocol" options={Object.keys(protocolTitles)} value={filters.protocol} onChange={apply} />
      <TextField label="User" {...bind("user")} />
      <TextField label="Node" type="number" {...bind("nodeId")} />
      <button type="submit">Apply</button>
    </Form>
  );
}
