// One topic, with tabs for its messages, partitions, consumers and settings.

import type { Topic } from "@varve/rest-api";
import { url } from "../api/url.ts";
import { pollMs, slowPollMs, useResource } from "../api/use-resource.ts";
import { Messages } from "../messages/messages.tsx";
import { ProduceButton } from "../messages/produce.tsx";
import { bytes, plural } from "../text/format.ts";
import { CopyCli } from "../ui/copy-cli.tsx";
import { DeleteButton } from "../ui/delete-button.tsx";
import { PageHeader, Tabs } from "../ui/page.tsx";
import { Settings } from "../ui/settings.tsx";
import { Loaded } from "../ui/states.tsx";
import { Consumers } from "./consumers.tsx";
import { Partitions } from "./partitions.tsx";
import { PipelineTopicNotice, RoleBadge } from "./pipeline-topic.tsx";

const tabs = { "": "Messages", partitions: "Partitions", consumers: "Consumers", settings: "Settings" };

export function TopicScreen({ name, tab }: { name: string; tab: string | undefined }) {
  const resource = useResource<Topic>(url`/topics/${name}`, tab === "partitions" ? pollMs : slowPollMs);
  const { data } = resource;
  const viewOf = (topic: Topic) => {
    if (tab === "partitions") return <Partitions topic={topic} />;
    if (tab === "consumers") return <Consumers topic={name} />;
    return tab === "settings" ? <Settings kind="topic" name={name} /> : <Messages topic={topic} />;
  };
  return (
    <>
      <PageHeader
        title={name}
        parent="Topics"
        badge={
          data && (
            <>
              <RoleBadge pipeline={data.pipeline} />
              <span class="muted">
                {plural(data.partitions.length, "partition")}
                {data.bytes !== null && ` · ${bytes(data.bytes)}`}
              </span>
            </>
          )
        }
      >
        {data && (
          <>
            {(tab === "partitions" || tab === "settings") && (
              <CopyCli command={() => ({ path: "topic describe", args: [name] })} />
            )}
            {data.pipeline === undefined && (
              <>
                <DeleteButton kind="topic" name={name} effect="All its records are deleted from every replica." />
                <ProduceButton label="Produce" class="primary" topic={name} />
              </>
            )}
          </>
        )}
      </PageHeader>
      {data?.pipeline && <PipelineTopicNotice pipeline={data.pipeline} />}
      {data && <Tabs base={url`#/topics/${name}`} tabs={tabs} current={tab} />}
      <Loaded resource={resource}>{viewOf}</Loaded>
    </>
  );
}
