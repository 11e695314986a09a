// Marks the changelog and the repartition topic of a pipeline, which the console does not write to or delete.

import type { PipelineTopic } from "@varve/rest-api";
import { url } from "../api/url.ts";
import { Badge } from "../ui/page.tsx";
import { Notice } from "../ui/states.tsx";

export function RoleBadge({ pipeline }: { pipeline: PipelineTopic | undefined }) {
  return pipeline === undefined ? null : <Badge tone="info">{pipeline.role}</Badge>;
}

export function PipelineTopicNotice({ pipeline: { id, role } }: { pipeline: PipelineTopic }) {
  return (
    <Notice tone="info">
      This topic holds {role === "changelog" ? "the state" : "the regrouped input"} of the pipeline{" "}
      <a href={url`#/groups/${id}`}>{id}</a>, which alone should write to it. The console can neither rebuild nor delete
      it.
    </Notice>
  );
}
