// A topic's records: the live tail, or a page from a time or offset.

import type { LogRecord, RecordPage, Topic } from "@varve/rest-api";
import { useMemo, useRef, useState } from "preact/hooks";
import { type Query, url, withQuery } from "../api/url.ts";
import { useResource } from "../api/use-resource.ts";
import { setQuery, useRoute } from "../shell/router.ts";
import { useStore } from "../store.ts";
import { cliPosition } from "../text/cli.ts";
import { celOf, plainTextOf } from "../text/filter.ts";
import { count, plural, sentence } from "../text/format.ts";
import { CopyCli } from "../ui/copy-cli.tsx";
import { DialogButton } from "../ui/dialog.tsx";
import { Card } from "../ui/page.tsx";
import { Empty, Failed, Loading, Notice, ProblemNotice } from "../ui/states.tsx";
import { Pager } from "../ui/table.tsx";
import { Time, withZone } from "../ui/time.tsx";
import { Export } from "./export.tsx";
import { ProduceButton } from "./produce.tsx";
import { recordColumns } from "./record-columns.tsx";
import { RecordDetails } from "./record-details.tsx";
import { placeOf, RecordTable } from "./record-table.tsx";
import { firstPage, type Search, SearchForm } from "./search-form.tsx";
import { useSearch } from "./use-search.ts";
import { isVisible, type Tail, useTail } from "./use-tail.ts";

const limit = 100;

export function Messages({ topic }: { topic: Topic }) {
  const { from = "", partition = "", key = "", filter = "", newer, older, before, record } = useRoute().query;
  const [runs, setRuns] = useState(0);
  const search = { from: withZone(from), partition, key, filter };
  const query = { ...search, filter: celOf(filter), from: search.from || "end", decode: true, limit };
  const pathOf = (more: Query) => withQuery(url`/topics/${topic.name}/records`, { ...query, ...more });
  const path = pathOf({ cursor: newer ?? older, before });
  const start = /^(end|latest|)$/.test(search.from) ? "newest" : "position";
  const view = newer ? "newer" : older ? "older" : start;
  return (
    <>
      <SearchForm search={search} partitionCount={topic.partitions.length} onApply={() => setRuns(runs + 1)} />
      <Records
        key={`${path} ${record} ${runs}`}
        path={path}
        pathOf={(cursor) => pathOf({ cursor })}
        topic={topic.name}
        canResend={topic.pipeline === undefined}
        search={search}
        view={view}
        isNewestFirst={start === "newest"}
        opened={record}
      />
    </>
  );
}

interface RecordsProps {
  readonly path: string;
  readonly topic: string;
  readonly canResend: boolean;
  readonly search: Search;
  /** How the user reached this page of records. Only "newest" follows new records live. */
  readonly view: "newest" | "position" | "newer" | "older";
  readonly isNewestFirst: boolean;
  /** The record that the link opens, as `partition:offset`. */
  readonly opened: string | undefined;
  pathOf(cursor: string): string;
}

function Records({ path, pathOf, topic, canResend, search, view, isNewestFirst, opened }: RecordsProps) {
  const { from, partition, key, filter } = search;
  const { data, problem } = useResource<RecordPage>(path);
  const [isPaused, setPaused] = useState(false);
  // A reload must not replace what a paused tail or search has gathered.
  const kept = useRef(data);
  if (!isPaused || (view !== "newest" && key === "" && filter === "")) kept.current = data;
  const first = kept.current;
  const isLive = view === "newest" && !isPaused;
  const isForward = view === "position" || view === "newer";
  const tail = useTail({ topic, partition, key, filter: celOf(filter) }, first, isLive);
  const isWanted = useStore(isVisible) && !isPaused && !tail.isTrimmed;
  const { page, ...further } = useSearch(first, isForward ? "cursor" : "previous", pathOf, isWanted);
  const records = useMemo(() => {
    const shown = page === first || tail.isTrimmed ? tail.records : [...page!.records, ...tail.records];
    return isNewestFirst ? shown.toReversed() : shown;
  }, [page, tail.records, isNewestFirst]);
  if (page === undefined) return <Card>{problem ? <Failed problem={problem} /> : <Loading />}</Card>;

  const sought = plainTextOf(filter);
  const move = (query: Query) => () => setQuery({ ...firstPage, ...query });
  // Once the tail has dropped records, older ones begin where those on the screen do.
  const olderQuery = tail.isTrimmed ? { older: tail.cursor, before: startsOf(tail.records) } : { older: page.previous };
  const isMissing = opened !== undefined && !records.some((record) => placeOf(record) === opened);
  const Older = (isForward || page.more || tail.isTrimmed) && move(olderQuery);
  const Newer = view !== "newest" && (!isForward || page.more) && move({ newer: page.cursor });
  const moves = isNewestFirst ? { Newer, Older } : { Older, Newer };
  const flags = {
    from: cliPosition(from) || "end",
    follow: isNewestFirst,
    partition,
    key,
    where: celOf(filter),
    format: "json",
  };
  return (
    <>
      <div class="row">
        {view === "newest" ? (
          <>
            <button type="button" onClick={() => setPaused(!isPaused)}>
              {isPaused ? "Resume" : "Pause"}
            </button>
            <TailStatus tail={tail} isPaused={isPaused} />
          </>
        ) : (
          <button type="button" onClick={move({ from: undefined })}>
            Live tail
          </button>
        )}
        <span class="grow" />
        <CopyCli command={() => ({ path: "consume", args: [topic], flags })} />
        <DialogButton label="Export">
          <Export topic={topic} search={search} />
        </DialogButton>
      </div>
      <ProblemNotice problem={tail.problem ?? further.problem} />
      {isMissing && <Notice tone="warn">Record {opened} is deleted, or a retry that only its reader gets.</Notice>}
      {page.warning && <Notice tone="warn">{sentence(page.warning)}</Notice>}
      <RecordTable
        rows={records}
        columns={recordColumns}
        noun="record"
        recordOf={(record) => record}
        details={(record, close) => (
          <RecordDetails
            title={`Partition ${record.partition}, offset ${record.offset}`}
            record={record}
            onClose={close}
          >
            <div class="row">
              <p class="grow muted">
                <Time ms={record.timestamp} isExact hasZone />
              </p>
              {canResend && <ProduceButton label="Resend" topic={topic} original={record} />}
            </div>
          </RecordDetails>
        )}
        opened={opened}
        onHold={() => setPaused(true)}
        empty={<NoRecords page={page} search={search} isLive={isLive} />}
      >
        <Pager
          summary={`${further.isSearching ? "Searching… " : ""}${plural(records.length, "record")}${sought === undefined ? "" : ` with “${sought}”`}, ${isNewestFirst ? "newest" : "oldest"} first`}
          moves={further.isSearching ? { Stop: () => setPaused(true) } : moves}
        />
      </RecordTable>
    </>
  );
}

/** Lists the first offset of each partition among the records, as the API's `before` takes them. */
function startsOf(records: readonly LogRecord[]): string {
  const firsts = new Map(records.toReversed().map((record) => [record.partition, placeOf(record)]));
  return [...firsts.values()].join(",") || "end";
}

export function TailStatus({
  tail: { state, skipped },
  isPaused,
}: {
  tail: Pick<Tail, "state" | "skipped">;
  isPaused: boolean;
}) {
  const [tone, label] = isPaused
    ? ["", "Paused"]
    : { open: ["good", "Live"], connecting: ["warn", "Connecting…"], ended: ["bad", "Stopped"] }[state];
  return (
    <span role="status" aria-live="off">
      <span class={`dot ${tone}`} />
      {label}
      {skipped > 0 && <span class="muted"> · skipped {count(skipped)} to keep up</span>}
    </span>
  );
}

function NoRecords({ page, search, isLive }: { page: RecordPage; search: Search; isLive: boolean }) {
  const { more, scanned } = page;
  const hint = isLive ? "New records appear here as they are committed." : "Try another position.";
  if (search.key !== "" && scanned === 0)
    return <Empty title={`No records with this key${more ? " so far" : ""}`}>{!more && hint}</Empty>;
  if (search.filter === "") return <Empty title="No records">{hint}</Empty>;
  return <Empty title={`No match in ${plural(scanned, "record")}${more ? " so far" : ""}`}>{!more && hint}</Empty>;
}
