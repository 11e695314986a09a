// Lists the subjects of the schema registry.

import type { SchemaSubjectList } from "@varve/rest-api";
import { withQuery } from "../api/url.ts";
import { slowPollMs, useResource } from "../api/use-resource.ts";
import { setQuery, useRoute } from "../shell/router.ts";
import { visible } from "../text/fields.ts";
import { plural } from "../text/format.ts";
import { Form, TextField, useFields } from "../ui/controls.tsx";
import { CopyCli } from "../ui/copy-cli.tsx";
import { Card, PageHeader } from "../ui/page.tsx";
import { Empty, Loaded } from "../ui/states.tsx";
import { column, numberColumn, Pager, Table } from "../ui/table.tsx";

type Row = SchemaSubjectList["subjects"][number];

const limit = 100;

export const formatNames = { AVRO: "Avro", PROTOBUF: "Protobuf", JSON: "JSON Schema" } as const;

export function SubjectLink({ subject, version }: { subject: string; version?: number }) {
  return (
    <a class="any-text" href={withQuery("#/schemas", { subject, version })}>
      {visible(subject)}
      {version !== undefined && `@${version}`}
    </a>
  );
}

const columns = [
  column<Row>("Subject", ({ subject }) => <SubjectLink subject={subject} />),
  column<Row>("Format", ({ latest }) => formatNames[latest.format]),
  column<Row>("Compatibility", ({ compatibility }) => compatibility),
  numberColumn<Row>("Versions", ({ versions }) => versions),
  numberColumn<Row>("Latest id", ({ latest }) => latest.id, String),
];

export function SchemaList() {
  const { search = "", skip: skipText } = useRoute().query;
  const skip = Number(skipText) || 0;
  const [typed, bind] = useFields({ search });
  const resource = useResource<SchemaSubjectList>(withQuery("/schema-subjects", { search, skip, limit }), slowPollMs);
  const empty = (
    <Empty title="No subjects to show">
      Serializers register their schemas, and so does <code>varve schema add</code>.
    </Empty>
  );
  return (
    <>
      <PageHeader title="Schemas">
        <CopyCli command={() => ({ path: "schema list" })} />
      </PageHeader>
      <Form class="subject-form" onSubmit={() => setQuery({ search: typed.search.trim(), skip: undefined })}>
        <TextField label="Subject contains" type="search" {...bind("search")} />
        <button type="submit">Apply</button>
      </Form>
      <Card>
        <Loaded resource={resource}>
          {({ subjects, total }) => (
            <>
              <Table columns={columns} rows={subjects} empty={empty} />
              {(skip > 0 || total > limit) && (
                <Pager
                  summary={plural(total, "subject")}
                  moves={{
                    Previous: skip > 0 && (() => setQuery({ skip: Math.max(0, skip - limit) })),
                    Next: skip + limit < total && (() => setQuery({ skip: skip + limit })),
                  }}
                />
              )}
            </>
          )}
        </Loaded>
      </Card>
    </>
  );
}
