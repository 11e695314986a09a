// The buttons at the end of a table's row.

import type { ComponentChildren } from "preact";
import type { Need } from "../shell/permissions.ts";
import { Permitted } from "../shell/permitted.tsx";
import type { Column } from "./table.tsx";

export function actionColumn<Row>(buttons: (row: Row) => ComponentChildren): Column<Row> {
  return { title: "Actions", isNumeric: true, cell: (row) => <div class="row-actions">{buttons(row)}</div> };
}

/** A button in a table row, disabled unless the user has `need`. `subject` names the row for a screen reader. */
export function RowAction(props: { label: string; subject: string; need: Need; onClick(): void }) {
  return (
    <Permitted needs={[props.need]}>
      <button type="button" aria-label={`${props.label} ${props.subject}`} onClick={props.onClick}>
        {props.label}
      </button>
    </Permitted>
  );
}
