// Decides which endpoints push subscriptions may post to.

import { isListedHost, printableUrl } from "@varve/model";
import { quoted } from "../errors.ts";
import { pushEndpointLengthMax } from "../limits.ts";

/**
 * Matches a push endpoint's URL. It is stricter than a URL parser, so that no parser can find another host in the
 * URL.
 */
const endpointPattern = /^(https?):\/\/([a-z0-9._-]+|\[[0-9a-f:]+\])(?::(\d{1,5}))?(?:[/?][!-[\]-~]*)?$/i;

export class AllowedHosts {
  readonly #entries: readonly string[];

  /**
   * Creates the list of hosts that push endpoints may name.
   * @param entries the allowed hosts, from the setting `pubsub.push.allowed.hosts`.
   */
  constructor(entries: readonly string[]) {
    this.#entries = entries;
  }

  /** Says why a push endpoint is not allowed, or returns undefined if it is. */
  problemWith(endpoint: string): string | undefined {
    const match = endpoint.length <= pushEndpointLengthMax ? endpointPattern.exec(endpoint) : null;
    const [, scheme, name = "", port = scheme?.length === 5 ? "443" : "80"] = match ?? [];
    if (scheme === undefined || Number(port) > 65_535) {
      const rule = `an http or https URL of at most ${pushEndpointLengthMax} ASCII characters, without a user`;
      return `the push endpoint ${quoted(printableUrl(endpoint))} is not ${rule}`;
    }
    const host = name.toLowerCase();
    if (isListedHost(this.#entries, host, Number(port))) return undefined;
    return `the push endpoint's host ${host}:${port} is not in the setting pubsub.push.allowed.hosts`;
  }
}
