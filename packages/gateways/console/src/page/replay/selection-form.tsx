// The form that a replay and a diff share: two topics, and a range of the first.

import type { ReplayRange } from "@varve/rest-api";
import type { ComponentChildren } from "preact";
import { useAction } from "../api/use-action.ts";
import { filterExample, positionHint } from "../messages/search-form.tsx";
import { setQuery, useRoute } from "../shell/router.ts";
import type { Command } from "../text/cli.ts";
import { Form, Labelled, Segmented, TextField, useFields } from "../ui/controls.tsx";
import { CopyCli } from "../ui/copy-cli.tsx";
import { ProblemNotice } from "../ui/states.tsx";
import { withZone } from "../ui/time.tsx";

/** Holds the fields that select the records of a replay, prefilled from the URL's parameters. `fields` are trimmed. */
export function useSelection() {
  const { query } = useRoute();
  const { source = "", target = "", from = "", until = "", filter = "", rate = "" } = query;
  const { group = "", handledBy = "", keys = "Keep", deleted = "Fail", targetFilter = "" } = query;
  const initial = { source, target, from, until, filter, targetFilter, rate, group, handledBy, keys, deleted };
  const [typed, bind] = useFields(initial);
  const fields = Object.fromEntries(Object.entries(typed).map(([name, text]) => [name, text.trim()])) as typeof typed;
  const selection: ReplayRange = {
    topic: fields.source,
    from: withZone(fields.from) || undefined,
    until: withZone(fields.until) || undefined,
    handledBy: fields.handledBy || undefined,
    filter: fields.filter || undefined,
    skipExpired: fields.deleted === "Skip" || undefined,
  };
  return { fields, bind, selection };
}

interface SelectionFormProps {
  readonly form: ReturnType<typeof useSelection>;
  readonly targetHint: string;
  readonly submitLabel: string;
  /** The fields of other targets than a topic. */
  readonly targets?: ComponentChildren;
  /** Additional fields to show in the form. */
  readonly children?: ComponentChildren;
  command(): Command;
  onSubmit(): Promise<void>;
}

export function SelectionForm({
  form: { fields, bind },
  targetHint,
  submitLabel,
  targets,
  children,
  command,
  onSubmit,
}: SelectionFormProps) {
  const action = useAction();
  const submit = () => {
    setQuery(fields, "replace");
    action.run(onSubmit);
  };
  return (
    <Form class="card padded stack" onSubmit={submit}>
      <div class="fields">
        <TextField label="Source topic" required {...bind("source")} />
        <TextField label="Target topic" required={!targets} hint={targetHint} {...bind("target")} />
        {targets}
      </div>
      <div class="fields">
        <TextField label="From" placeholder="start" hint={positionHint()} {...bind("from")} />
        <TextField label="Until" placeholder="end" {...bind("until")} />
        <TextField
          label="Handled by"
          hint="The times then mean when this group handled the records."
          {...bind("handledBy")}
        />
      </div>
      <div class="fields">
        <TextField label="Filter (CEL)" placeholder={filterExample} {...bind("filter")} />
        {children}
        <Labelled label="If records of the range are deleted">
          <Segmented label="If records of the range are deleted" options={["Fail", "Skip"]} {...bind("deleted")} />
        </Labelled>
      </div>
      <ProblemNotice problem={action.problem} />
      <div class="row">
        <button type="submit" class="primary" aria-busy={action.isBusy}>
          {submitLabel}
        </button>
        <CopyCli command={command} />
      </div>
    </Form>
  );
}
