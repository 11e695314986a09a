// Reduces a failing seed to the fewest features that still fail.

/**
 * Drops one feature at a time, until none can be dropped. A seed with fewer features is another run, so it may
 * fail in another way, and a race may need features that have no part in it.
 * @param fails runs the seed with only these features.
 */
export async function reduceFeatures(
  features: readonly string[],
  fails: (features: readonly string[]) => Promise<boolean>,
): Promise<readonly string[]> {
  let kept = features;
  for (let before = Number.POSITIVE_INFINITY; kept.length < before;) {
    before = kept.length;
    for (const feature of [...kept]) {
      const others = kept.filter((name) => name !== feature);
      if (await fails(others)) kept = others;
    }
  }
  return kept;
}
