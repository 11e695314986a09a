// Authorizes calls by an entry's name, so that a denial is the same whether or not the entry exists.

import { legalNamesOf } from "@varve/model";
import type { BusCaller } from "../bus/contract.ts";
import {
  type ClientName,
  entryNameOf,
  homeTopicOf,
  mayClaim,
  type NamingProtocol,
  requireClaim,
} from "../topic-names.ts";
import { hasAccess, type Place, requireAccess } from "./access.ts";
import type { NamedAccess, NamedSpec, WantedNames } from "./contract.ts";

export class EntryNames {
  readonly #protocol: NamingProtocol;
  readonly #wantedNames: WantedNames | undefined;

  constructor(protocol: NamingProtocol, wantedNames: WantedNames | undefined) {
    this.#protocol = protocol;
    this.#wantedNames = wantedNames;
  }

  clientName(name: string, wanted: string): ClientName {
    return entryNameOf(this.#protocol, name, wanted);
  }

  /** The candidate ids for a named queue's share group, in order of preference. */
  groupIds(name: string, wanted: string): readonly [string, ...string[]] {
    return legalNamesOf(`${this.#protocol}.${wanted}`, [name]);
  }

  /**
   * Throws unless the caller has this access to the name. A caller that may not describe the name gets the
   * same denial whether or not the entry exists.
   */
  authorize(caller: BusCaller, access: NamedAccess, name: string, entry: Place | undefined): void {
    const mayKnow = (place: Place) => hasAccess(caller, access, place) || hasAccess(caller, "describe", place);
    if (this.#wantedNames !== undefined && (entry === undefined || !mayKnow(entry))) {
      const home = this.#homeOf(name, this.#wantedNames(name));
      if (!mayKnow(home)) requireAccess(caller, access, home);
    }
    if (entry !== undefined) requireAccess(caller, access, entry);
  }

  /**
   * Throws if the caller may not create a queue or topic of this name. The check reads no state, so a denial
   * does not reveal what exists.
   */
  authorizeCreation(caller: BusCaller, name: string, { topic, group }: NamedSpec<unknown>): void {
    if (!("topicId" in topic)) {
      const clientName = this.clientName(name, topic.name);
      const home = homeTopicOf(clientName);
      if (!mayClaim(caller, clientName, home)) requireClaim(caller, clientName, home);
    }
    const place = this.#homeOf(name, { group: group?.name });
    if (!hasAccess(caller, "read", place)) requireAccess(caller, "read", place);
  }

  #homeOf(name: string, { topic, group }: ReturnType<WantedNames>): Place {
    return {
      topic: topic === undefined ? undefined : homeTopicOf(this.clientName(name, topic)),
      origin: topic === undefined ? "borrowed" : "created",
      group: group === undefined ? undefined : { id: this.groupIds(name, group)[0] },
    };
  }
}
