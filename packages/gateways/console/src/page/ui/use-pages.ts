// Moves through a list that the API pages only forward. The URL holds the cursor.

import { useRef } from "preact/hooks";
import { setQuery, useRoute } from "../shell/router.ts";

type Moves = Readonly<Record<string, (() => void) | false>>;

/** Tracks the current page of a list. `movesTo` takes a page's `next` cursor, and returns the buttons of a `Pager`. */
export function usePages(): { after: string | undefined; movesTo(next: string | null): Moves } {
  const { after } = useRoute().query;
  // Maps each visited page to the one before it.
  const earlier = useRef(new Map<string, string | undefined>()).current;
  const showNext = (next: string) => {
    earlier.set(next, after);
    setQuery({ after: next });
  };
  return {
    after,
    movesTo: (next) =>
      after || next
        ? {
            Previous: !!after && (() => setQuery({ after: earlier.get(after) })),
            Next: !!next && (() => showNext(next)),
          }
        : {},
  };
}
