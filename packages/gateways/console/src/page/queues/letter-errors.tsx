// The dead letters by their error, with a search, and a retry for each error.

import type { DeadLetterErrors, Redrive } from "@varve/rest-api";
import { useState } from "preact/hooks";
import { request } from "../api/request.ts";
import { url, withQuery } from "../api/url.ts";
import { slowPollMs, useResource } from "../api/use-resource.ts";
import { Permitted } from "../shell/permitted.tsx";
import { visible } from "../text/fields.ts";
import { count, plural } from "../text/format.ts";
import { ActionButton } from "../ui/action-button.tsx";
import { Empty, Loaded } from "../ui/states.tsx";
import { column, numberColumn, Pager, Table } from "../ui/table.tsx";
import { RelativeTime } from "../ui/time.tsx";
import { showToast } from "../ui/toast.tsx";
import { type JobOwner, redriveNeeds, topicOption } from "./job-owner.ts";

type Row = DeadLetterErrors["errors"][number];

/** Shows dead letters grouped by their error. Grouping reads many records, so it happens only while the panel is open. */
export function LetterErrors({ owner, total }: { owner: JobOwner; total: number }) {
  const [isOpen, setOpen] = useState(false);
  const [search, setSearch] = useState("");
  const deadLetterTopic = topicOption(owner);
  const path = withQuery(url`/queues/${owner.groupId}/dead-letters/errors`, { deadLetterTopic });
  const resource = useResource<DeadLetterErrors>(isOpen ? path : undefined, slowPollMs);
  const retry = async ({ letters }: Row) => {
    const body = { letters, deadLetterTopic };
    const { redriven } = await request<Redrive>("POST", url`/queues/${owner.groupId}/redrive`, body);
    showToast(`Retried ${plural(redriven, "job")}`);
  };
  const columns = [
    column<Row>("Error", ({ error }) => <code>{visible(error)}</code>),
    numberColumn<Row>("Dead letters", ({ letters }) => letters.length),
    column<Row>("Last", ({ lastTimeMs }) => <RelativeTime ms={lastTimeMs} />),
    column<Row>("Action", (row) => (
      <Permitted needs={redriveNeeds(owner, owner.topics)}>
        <ActionButton label={`Retry ${count(row.letters.length)}`} class="link" action={() => retry(row)} />
      </Permitted>
    )),
  ];
  // An open panel stays, since retried letters may fail again at once.
  if (total <= 1 && !isOpen) return null;
  return (
    <details class="folded" onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>Group by error</summary>
      {isOpen && (
        <section class="stack" aria-label="Errors">
          <input
            class="search"
            type="search"
            aria-label="Search errors"
            placeholder="Search errors"
            value={search}
            onInput={(event) => setSearch(event.currentTarget.value)}
          />
          <div class="card">
            <Loaded resource={resource}>
              {({ errors, isComplete }) => (
                <>
                  <Table
                    columns={columns}
                    rows={errors.filter(({ error }) => error.toLowerCase().includes(search.toLowerCase()))}
                    empty={<Empty title="No such error" />}
                  />
                  {!isComplete && <Pager summary="Of the first dead letters; more follow." />}
                </>
              )}
            </Loaded>
          </div>
        </section>
      )}
    </details>
  );
}
