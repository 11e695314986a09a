// The buttons at the end of a table's row.

import type { ComponentChildren } from "preact";
import type { Column } from "./table.tsx";

export function actionColumn<Row>(buttons: (row: Row) => ComponentChildren): Column<Row> {
  return { title: "Actions", isNumeric: true, cell: (row) => <div class="row-actions">{buttons(row)}</div> };
}
