// Searches for the highest rate at which a run meets its targets.

/** The search ends once a rate that held is within this share of one that did not. */
const precision = 0.1;
const runsMax = 8;

/** Bisects the rates below `peak`, and returns the highest at which a run `holds`, or 0 if none does. */
export async function highestRate(peak: number, holds: (rate: number) => Promise<boolean>): Promise<number> {
  let [held, missed] = [0, peak];
  for (let runs = 0; runs < runsMax && missed - held > Math.max(1, precision * missed); runs += 1) {
    // Until a rate holds, larger steps reach the low rates within the same number of runs.
    const rate = Math.ceil(held === 0 && runs > 0 ? missed / 4 : (held + missed) / 2);
    if (await holds(rate)) held = rate;
    else missed = rate;
  }
  return held;
}
