// The query and the response of a list that is read in pages.

import { integer, nullable, object, type Static, text } from "./schema.ts";

export type ListQuery = Static<ReturnType<typeof listQuery>>;
export function listQuery(rowsMax: number) {
  return object({}, listFields(rowsMax));
}

/** For a list whose query has more fields. */
export function listFields(rowsMax: number) {
  return {
    search: text("Only ids that contain this text, in any case.", { default: "" }),
    after: text("The `next` of the previous page.", { default: "" }),
    limit: integer(undefined, { default: 50, minimum: 1, maximum: rowsMax }),
  };
}

/** Follows the rows in a response. */
export const pageFields = { total: integer("Matches in all pages."), next: nullable(text("Null on the last page.")) };
