// Tunes the local search for questions in plain English. VitePress sends these functions to the
// browser as source text, so they can use nothing from outside their own bodies.

import type { DefaultTheme } from "vitepress";

/** Drops filler words and strips endings, so that "how do I retry" finds "Retries". */
function processTerm(term: string): string | null {
  const word = term.toLowerCase();
  if (/^(an?|and|are|can|do|does|for|how|i|in|is|it|my|of|on|or|should|the|to|what|which|why|with)$/.test(word))
    return null;
  return word
    .replace(/(?<=...)ie[sd]$/, "y")
    .replace(/(?<=..[^s])s$/, "")
    .replace(/(?<=....)(ing|ed|e)$/, "");
}

/** Ranks guides above reference pages, and those above the pages for contributors. */
function boostDocument(url: string): number {
  if (/\/(decisions|formats|internals|repository)\/|\/(architecture|test-suite|manual|tooling)\.html/.test(url))
    return 0.3;
  return /\/(reference|api)\//.test(url) ? 0.5 : 1;
}

export const searchOptions: DefaultTheme.LocalSearchOptions = {
  miniSearch: {
    options: { processTerm },
    searchOptions: {
      boostDocument,
      boost: { title: 4, titles: 2, text: 2 },
      // Only the last word may be unfinished, and a short word with a typo is usually another word.
      prefix: (_term, at, terms) => at === terms.length - 1,
      fuzzy: (term) => (term.length > 5 ? 1 : false),
    },
  },
};
