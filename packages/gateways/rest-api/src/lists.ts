// The query and the response of a list that is read in pages.

import { boolean, integer, nullable, object, type Static, text } from "./schema.ts";

export type ListQuery = Static<ReturnType<typeof listQuery>>;
export function listQuery(rowsMax: number) {
  return object({}, listFields(rowsMax));
}

/** The schema of the field that tells how old a list row's measured lag or depth is. */
export const figureAge = {
  figuresAgeMs: integer("Present if the figures could not be measured in time, and are this old."),
};

export const lastKnown = boolean("A row that is not measured in time keeps its last figures.", { default: false });

/**
 * Builds the schemas of the query fields for a list that can also be sorted by measured values, such as lag or
 * depth.
 */
export function orderedListFields(rowsMax: number, orders: readonly string[]) {
  return {
    ...listFields(rowsMax),
    sort: text(undefined, { enum: ["id", ...orders], default: "id" }),
    descending: boolean(undefined, { default: false }),
    lastKnown,
  };
}

/** The common query fields of a list, for a schema that adds more. */
export function listFields(rowsMax: number) {
  return {
    search: text("Only ids that contain this text, in any case.", { default: "" }),
    after: text("The `next` of the previous page.", { default: "" }),
    limit: integer(undefined, { default: 50, minimum: 1, maximum: rowsMax }),
  };
}

/** The paging fields that follow the rows in a list's response. */
export const pageFields = { total: integer("Matches in all pages."), next: nullable(text("Null on the last page.")) };
