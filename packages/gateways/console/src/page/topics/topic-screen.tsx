// One topic, with tabs for its messages, partitions and settings.

import type { Topic } from "@varve/rest-api";
import { url } from "../api/url.ts";
import { pollMs, slowPollMs, useResource } from "../api/use-resource.ts";
import { Messages } from "../messages/messages.tsx";
import { Produce } from "../messages/produce.tsx";
import { plural } from "../text/format.ts";
import { CopyCli } from "../ui/copy-cli.tsx";
import { DeleteButton } from "../ui/delete-button.tsx";
import { DialogButton } from "../ui/dialog.tsx";
import { PageHeader, Tabs } from "../ui/page.tsx";
import { Settings } from "../ui/settings.tsx";
import { Loaded } from "../ui/states.tsx";
import { Partitions } from "./partitions.tsx";

const tabs = { "": "Messages", partitions: "Partitions", settings: "Settings" };

export function TopicScreen({ name, tab }: { name: string; tab: string | undefined }) {
  const resource = useResource<Topic>(url`/topics/${name}`, tab === "partitions" ? pollMs : slowPollMs);
  const { data } = resource;
  const viewOf = (topic: Topic) => {
    if (tab === "partitions") return <Partitions topic={topic} />;
    return tab === "settings" ? <Settings kind="topic" name={name} /> : <Messages topic={topic} />;
  };
  return (
    <>
      <PageHeader
        title={name}
        parent="Topics"
        badge={data && <span class="muted">{plural(data.partitions.length, "partition")}</span>}
      >
        {data && (
          <>
            {(tab === "partitions" || tab === "settings") && (
              <CopyCli command={() => ({ path: "topic describe", args: [name] })} />
            )}
            <DeleteButton kind="topic" name={name} effect="All its records are deleted from every replica." />
            <DialogButton label="Produce" class="primary">
              {(close) => <Produce topic={name} onClose={close} />}
            </DialogButton>
          </>
        )}
      </PageHeader>
      {data && <Tabs base={url`#/topics/${name}`} tabs={tabs} current={tab} />}
      <Loaded resource={resource}>{viewOf}</Loaded>
    </>
  );
}
