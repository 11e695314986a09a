// Shop, the tenant that calls each row: first with its own names, and then with bill's in each place.

import { Random } from "@varve/sim";
import { type Aim, type Entry, type Handles, Names, type Surface } from "./names.ts";
import { ensureObject } from "./objects.ts";
import type { Tenant } from "./tenant.ts";

type Aims = readonly (readonly [place: string, Aim])[];

/** How each protocol says that a right is missing. */
const denial =
  /AUTHORIZATION_FAILED|PERMISSION_DENIED|^40[13] |^AccessDenied|^AuthorizationError|lacks|ERROR.u0003400|NOPERM|Permissions Violation|unauthorized-access/;
/** The rows that leave shop's objects as they are, and so share one set of them. */
const readOnly = /(^|\/)(GET |Get|List|Describe|Find)/;
const allAims: readonly Aim[] = ["own", "existing", "unused", "shared", "other kind", "disguised"];

export class Caller {
  readonly #shop: Tenant;
  readonly #handles: Handles;
  readonly #trace: (line: string) => void;
  /** Shop leaves its objects alone once a call has changed them, so that any harm lasts until bill's check. */
  #setCount = 0;

  constructor(shop: Tenant, handles: Handles, trace: (line: string) => void) {
    this.#shop = shop;
    this.#handles = handles;
    this.#trace = trace;
  }

  /**
   * @returns the row's outcomes on shop's own names and on bill's, and then in bill's virtual host if the row has one, with
   * tabs between them. An error that the surface does not expect on shop's names is returned in their place,
   * since the call may be malformed.
   */
  async callRow(surface: Surface, row: string, random: Random): Promise<string> {
    const entry = surface.entryOf(row);
    if (entry === undefined) return "has no entry";
    const call = (aims: Aims, stream: Random) => this.#call(surface, row, entry, new Map(aims), stream);
    const { outcome, places, hasHost } = await call([], random.stream("own"));
    if (classOf(outcome) === "rejected" && !surface.rejections?.[row]?.test(outcome)) return outcome;
    if (places.length === 0) return `${classOf(outcome)}\t-`;
    const named = places.length === 1 ? places : places.filter((place) => place !== "tenant");
    // These calls are the same in every seed, so that their outcomes can be recorded.
    const foreign: string[] = [];
    for (const aimed of named.length < places.length ? [named, places] : [named]) {
      const aims: Aims = aimed.map((place) => [place, "existing"]);
      const result = await call(aims, new Random(0));
      // In shop's own project, the outcome on bill's name depends on the rows before.
      if (aimed === named || hasHost) foreign.push(classOf(result.outcome));
    }
    for (const [at, aims] of planAims(places, random).entries()) await call(aims, random.stream(String(at)));
    return `${classOf(outcome)}\t${foreign.join("\t")}`;
  }

  async #call(surface: Surface, row: string, entry: Entry, aims: ReadonlyMap<string, Aim>, random: Random) {
    const [shop, set] = [this.#shop, readOnly.test(row) ? "shop-kept" : `shop-${this.#setCount}`];
    const draw = () => new Names(set, aims, this.#handles, random.stream("names"));
    // The first draft shows which objects the call needs. The second has their handles.
    const names = draw();
    entry(names);
    for (const kind of names.needed) await ensureObject(shop, set, kind, this.#handles);
    const outcome = await entry(draw())(shop).then(() => "ok", describeError);
    const call = `${surface.name} ${row} (${[...names.places.values()].join(", ")})`;
    this.#trace(`${call}: ${outcome}`);
    if (shop.secretSeen !== undefined) throw new Error(`shop read bill's secret in ${call}: ${shop.secretSeen}`);
    if (outcome === "ok" && !readOnly.test(row)) this.#setCount += 1;
    return { outcome, places: [...names.places.keys()], hasHost: names.hasHost };
  }
}

/** Aims at bill with each place alone, and with a random mixture. */
function planAims(places: readonly string[], random: Random): Aims[] {
  const isSingle = places.length === 1;
  const aimsAt = (place: string): Aim[] => {
    if (place === "tenant") return [isSingle ? "disguised" : "existing"];
    const aims: Aim[] = place.startsWith("new-")
      ? ["unused", "shared", random.pick(allAims.slice(4))]
      : [random.pick(allAims.slice(2))];
    return places.some((other) => other !== place && other !== "tenant") ? ["existing", ...aims] : aims;
  };
  const plans = places.flatMap((place) => aimsAt(place).map((aim): Aims => [[place, aim]]));
  if (isSingle) return plans;
  return [...plans, places.map((place) => [place, random.pick(allAims)])];
}

function classOf(outcome: string): "ok" | "denied" | "rejected" {
  if (outcome === "ok") return outcome;
  return denial.test(outcome) ? "denied" : "rejected";
}

/** A mistake in an entry must not pass for the node's rejection. */
function describeError(error: Error): string {
  if (error instanceof TypeError || error instanceof ReferenceError) throw error;
  return error.message.replaceAll(/\s+/g, " ").slice(0, 300);
}
