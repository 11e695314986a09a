// A list of users, ACLs or quotas, with the buttons that open its dialogs.

import type { ComponentChildren } from "preact";
import type { Need } from "../shell/permissions.ts";
import { PermittedButton } from "../shell/permitted.tsx";
import { CopyCli } from "../ui/copy-cli.tsx";
import { useDialog } from "../ui/dialog.tsx";
import { actionColumn } from "../ui/row-action.tsx";
import { SearchList, type SearchListProps } from "../ui/search-list.tsx";

interface EditableListProps<Row> extends SearchListProps<Row> {
  /** The permission that every button needs. */
  readonly need: Need;
  readonly create: { label: string; dialog: ComponentChildren };
  /** A row's buttons. `subject` names the row for a screen reader. */
  actions(row: Row): readonly { label: string; subject: string; dialog: ComponentChildren }[];
}

export function EditableList<Row>({ need, create, actions, columns, ...list }: EditableListProps<Row>) {
  const { dialog, show } = useDialog();
  const buttons = actionColumn<Row>((row) =>
    actions(row).map(({ label, subject, dialog }) => (
      <PermittedButton key={label} label={label} subject={subject} need={need} onClick={() => show(dialog)} />
    )),
  );
  return (
    <>
      <SearchList {...list} columns={[...columns, buttons]}>
        <div class="row list-actions">
          <CopyCli command={() => ({ path: `${list.kind} list` })} />
          <PermittedButton label={create.label} class="primary" need={need} onClick={() => show(create.dialog)} />
        </div>
      </SearchList>
      {dialog}
    </>
  );
}
