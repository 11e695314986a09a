// One subject of the schema registry: its versions, and how one differs from another.

import type { RegisteredSchema, SchemaSubject } from "@varve/rest-api";
import { useMemo } from "preact/hooks";
import { withQuery } from "../api/url.ts";
import { slowPollMs, useResource } from "../api/use-resource.ts";
import { setQuery, useRoute } from "../shell/router.ts";
import { visible } from "../text/fields.ts";
import { count, plural } from "../text/format.ts";
import { indentJson } from "../text/json-tokens.ts";
import { diffLines } from "../text/line-diff.ts";
import { ChoiceField } from "../ui/controls.tsx";
import { CopyButton, CopyCli } from "../ui/copy-cli.tsx";
import { Badge, Card, Figures, PageHeader } from "../ui/page.tsx";
import { Loaded, ProblemNotice } from "../ui/states.tsx";
import { formatNames, SchemaList, SubjectLink } from "./schema-list.tsx";

type Version = SchemaSubject["versions"][number];

/** The most lines of a schema that are shown at once. Rendering more would stall the page. */
const shownLinesMax = 5_000;
const signs = { same: " ", added: "+", removed: "-" } as const;

export function SchemaSection() {
  const { subject, id } = useRoute().query;
  if (subject !== undefined) return <SubjectScreen subject={subject} />;
  if (id === undefined) return <SchemaList />;
  return (
    <>
      <PageHeader title={`Schema ${Number(id)}`} parent="Schemas" />
      <SchemaText title="Text" id={Number(id)} />
    </>
  );
}

function SubjectScreen({ subject }: { subject: string }) {
  const { query } = useRoute();
  const resource = useResource<SchemaSubject>(withQuery("/schema-versions", { subject }), slowPollMs);
  const selector = query.version === undefined ? subject : `${subject}@${query.version}`;
  return (
    <>
      <PageHeader title={visible(subject)} parent="Schemas">
        <CopyCli command={() => ({ path: "schema get", args: [selector] })} />
      </PageHeader>
      <Loaded resource={resource}>
        {({ compatibility, versions }) => {
          const named = (text: string | undefined) => versions.find(({ version }) => String(version) === text);
          const shown = named(query.version) ?? versions.findLast(({ isDeleted }) => !isDeleted) ?? versions.at(-1)!;
          const base = query.base === undefined ? versions[versions.indexOf(shown) - 1] : named(query.base);
          const figures = {
            Format: formatNames[shown.format],
            Compatibility: compatibility,
            Versions: count(versions.filter(({ isDeleted }) => !isDeleted).length),
            Id: shown.id,
          };
          const choose = (version: string) => setQuery({ version, base: undefined });
          return (
            <>
              <Figures figures={figures} />
              <div class="subject-form">
                <ChoiceField
                  label="Version"
                  choices={choicesOf(versions)}
                  value={`${shown.version}`}
                  onChange={choose}
                />
                <ChoiceField
                  label="Compare with"
                  choices={[...choicesOf(versions.filter((one) => one !== shown)), ["none", "Nothing"]]}
                  value={`${base?.version ?? "none"}`}
                  onChange={(text) => setQuery({ base: text })}
                />
              </div>
              <SchemaText title={`Version ${shown.version}`} id={shown.id} base={base} />
            </>
          );
        }}
      </Loaded>
    </>
  );
}

/** Lists versions for a drop-down list, the newest first. */
function choicesOf(versions: readonly Version[]): [string, string][] {
  return versions
    .toReversed()
    .map(({ version, id, isDeleted }) => [`${version}`, `${version} (id ${id}${isDeleted ? ", deleted" : ""})`]);
}

function SchemaText({ title, id, base }: { title: string; id: number; base?: Version | undefined }) {
  const resource = useResource<RegisteredSchema>(`/schemas/${id}`);
  const earlier = useResource<RegisteredSchema>(base && `/schemas/${base.id}`);
  const [schema, before = schema] = [resource.data, earlier.data];
  const lines = useMemo(() => (schema ? diffLines(linesOf(before!), linesOf(schema)) : []), [schema, before]);
  const total = (of: string) => lines.filter(({ kind }) => kind === of).length;
  const actions = schema && (
    <div class="row">
      {earlier.data && <Badge tone="good">{plural(total("added"), "line")} added</Badge>}
      {earlier.data && <Badge tone="bad">{plural(total("removed"), "line")} removed</Badge>}
      <CopyButton class="link" label="Copy schema" text={() => schema.text} />
    </div>
  );
  return (
    <Card title={title} actions={actions}>
      <ProblemNotice problem={earlier.problem} />
      <Loaded resource={resource}>
        {({ references }) => (
          <div class="padded stack">
            {references.map(({ name, subject, version }) => (
              <div key={name} class="any-text">
                References <code>{visible(name)}</code> in <SubjectLink subject={subject} version={version} />
              </div>
            ))}
            <pre class="line-diff">
              {lines.slice(0, shownLinesMax).map(({ kind, text }, at) => (
                <span key={at} class={kind}>{`${signs[kind]} ${visible(text)}\n`}</span>
              ))}
            </pre>
            {lines.length > shownLinesMax && (
              <span class="muted">The first {count(shownLinesMax)} lines are shown.</span>
            )}
          </div>
        )}
      </Loaded>
    </Card>
  );
}

/** Lists a schema's references and lines for display. JSON is indented, since the registry stores it on one line. */
function linesOf({ format, text, references }: RegisteredSchema): readonly string[] {
  const tokens = format === "PROTOBUF" ? undefined : indentJson(text);
  return [
    ...references.map(({ name, subject, version }) => `// ${name} is ${subject}@${version}`),
    ...(tokens?.map((token) => token.text).join("") ?? text).trimEnd().split("\n"),
  ];
}
