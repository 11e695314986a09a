// Lists, sorts and searches the topics.

import type { TopicRow } from "@varve/rest-api";
import { url } from "../api/url.ts";
import { Permitted } from "../shell/permitted.tsx";
import { setQuery, useRoute } from "../shell/router.ts";
import { bytes, duration } from "../text/format.ts";
import { CopyCli } from "../ui/copy-cli.tsx";
import { DialogButton } from "../ui/dialog.tsx";
import { Badge, PageHeader } from "../ui/page.tsx";
import { SearchList } from "../ui/search-list.tsx";
import { type Column, column, numberColumn, sorted } from "../ui/table.tsx";
import { CreateTopic } from "./create-topic.tsx";
import { RoleBadge } from "./pipeline-topic.tsx";
import { useIsStale } from "./use-stale.ts";

const healthTones = { healthy: "good", "under-replicated": "warn", offline: "bad" } as const;

const columns = (isStale: boolean): readonly Column<TopicRow>[] => [
  sorted(
    "name",
    column("Name", ({ name, pipeline }) => (
      <>
        <a href={url`#/topics/${name}`}>{name}</a> <RoleBadge pipeline={pipeline} />
      </>
    )),
  ),
  sorted(
    "health",
    column("Health", ({ health }) =>
      isStale ? "Unknown" : health ? <Badge tone={healthTones[health]}>{health}</Badge> : "–",
    ),
  ),
  sorted(
    "records",
    numberColumn("Records", (topic) => topic.records),
  ),
  sorted("bytes", {
    title: "Size",
    isNumeric: true,
    cell: (topic) => (
      <span class="nowrap" title={`${bytes(topic.diskBytes)} on disk with replicas`}>
        {topic.remoteBytes == null ? bytes(topic.bytes) : <TieredSize local={topic.bytes} remote={topic.remoteBytes} />}
      </span>
    ),
  }),
  sorted(
    "partitions",
    numberColumn("Partitions", (topic) => topic.partitionCount),
  ),
  sorted(
    "replicas",
    numberColumn("Replicas", (topic) => topic.replicationFactor),
  ),
  sorted(
    "policy",
    column("Policy", (topic) => <span class="nowrap">{policyOf(topic)}</span>),
  ),
];

/** Shows a topic's local and remote sizes separately. The two tiers overlap, so their sum would be too large. */
function TieredSize({ local, remote }: { local: number | null | undefined; remote: number }) {
  return (
    <>
      <Badge tone="info">Tiered</Badge> {bytes(Math.max(local ?? 0, remote))}
      <small>{bytes(local)} local</small>
    </>
  );
}

function policyOf({ cleanupPolicy, retentionMs }: TopicRow): string {
  if (cleanupPolicy == null || retentionMs == null) return "–";
  const isLimited = cleanupPolicy.includes("delete") && retentionMs >= 0 && retentionMs < Number.MAX_SAFE_INTEGER;
  if (cleanupPolicy.includes("compact")) return isLimited ? `Compact, keep ${duration(retentionMs)}` : "Compact";
  return isLimited ? `Keep ${duration(retentionMs)}` : "No time limit";
}

export function TopicList() {
  const isStale = useIsStale();
  const internal = useRoute().query.internal === "true";
  return (
    <>
      <PageHeader title="Topics">
        <CopyCli command={() => ({ path: "topic list" })} />
        <Permitted
          needs={[
            {
              anyOf: [
                ["create", "topic"],
                ["create", "cluster"],
              ],
            },
          ]}
        >
          <DialogButton label="Create topic" class="primary">
            <CreateTopic />
          </DialogButton>
        </Permitted>
      </PageHeader>
      <SearchList
        kind="topic"
        columns={columns(isStale)}
        query={{ internal, details: true }}
        emptyHint="Create a topic to store records in."
      >
        <label class="row">
          <input
            type="checkbox"
            checked={internal}
            onChange={() => setQuery({ internal: !internal, after: undefined })}
          />
          Show internal topics
        </label>
      </SearchList>
    </>
  );
}
